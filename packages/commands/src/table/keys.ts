/** Which arguments of a command are keys, by its row in the table. */
import { hash32 } from '@torc/base/hash';
import { EngineKey } from '@torc/storage/key';
import type { Command } from '../command.ts';
import type { CommandArgs } from '../args.ts';
import type { Session } from '../session.ts';

/** Numbers of the arguments, of `count`, that are keys. */
export function keyArguments(command: Command, count: number): number[] {
  const [first, last, step] = command.keys;
  const numbers: number[] = [];
  if (first === 0) return numbers;
  const end = last < 0 ? count + last : last;
  for (let arg = first; arg <= end && arg < count; arg += step) numbers.push(arg);
  return numbers;
}

export function hasSeveralKeys(command: Command, args: CommandArgs): boolean {
  if (command.places !== undefined) return true;
  const { 0: first, 1: last } = command.keys;
  return first !== 0 && (last < 0 ? args.count + last : last) > first;
}

/** The keys in memory of their own. */
export function commandKeys(command: Command, session: Session): EngineKey[] {
  if (command.places !== undefined) return command.places(session);
  return keyArguments(command, session.args.count).map((arg) => keyAt(session, session.db, arg));
}

/** The key that an argument names, in a bucket, in memory of its own. */
export function keyAt({ args }: Session, db: number, arg: number): EngineKey {
  const bytes = args.bytes.slice(args.starts[arg], args.ends[arg]);
  return new EngineKey().aim(db, bytes, 0, bytes.length);
}

/** Numbers that are alike when the keys are; seldom otherwise. */
export function ringKeys(command: Command, args: CommandArgs, db: number): number[] {
  return keyArguments(command, args.count).map(
    (arg) => hash32(args.bytes, args.starts[arg] as number, args.ends[arg] as number, db) | 0,
  );
}
