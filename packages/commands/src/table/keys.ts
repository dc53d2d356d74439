/** Finds the keys of a call by the key specifications of its command. */
import { hash32 } from '@torc/base/hash';
import type { KeyHashes } from '@torc/ring/key-hashes';
import type { DeclaredKeys } from '@torc/ring/request';
import { EngineKey } from '@torc/storage/key';
import { type CommandArgs, parseInt64Arg } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command, KeySpec } from '../command.ts';

/** The index of a script's first key, after its name and `numkeys`. */
export const FIRST_SCRIPT_KEY_ARG_INDEX = 3;

/** Copying this many keys takes a few milliseconds. It exceeds the number of values that Lua's `unpack` returns. */
export const MAX_KEYS_EXTRACTED_PER_COMMAND = 8192;

/** Returns the indexes of the key arguments. */
export function keyArguments({ keySpecs }: Command, args: CommandArgs): number[] {
  const found: number[] = [];
  for (const spec of keySpecs) keyIndexesOfSpec(spec, args, found);
  return found;
}

/** Returns the indexes of one specification's keys. An invalid `numkeys` yields none: the command itself reports it. */
export function keyIndexesOfSpec(
  { first, last, step, countAt, find }: KeySpec,
  args: CommandArgs,
  into: number[] = [],
): number[] {
  if (find !== undefined) {
    for (const arg of find(args)) into.push(arg);
    return into;
  }
  let end = Math.min(last < 0 ? args.count + last : first + last, args.count - 1);
  if (countAt !== undefined) {
    end = first + (Number((countAt < args.count && parseInt64Arg(args, countAt)) || 0) - 1) * step;
    if (end >= args.count) return into;
  }
  for (let arg = first; arg <= end; arg += step) into.push(arg);
  return into;
}

/** Returns false if a call with these arguments certainly has at most one key, and true otherwise. */
export function mayHaveSeveralKeys({ hasMovableKeys, keys, places }: Command, args: CommandArgs): boolean {
  if (places !== undefined) return true;
  const { 0: first, 1: last, 2: step } = keys;
  return (first !== 0 && (last < 0 ? args.count + last : last) >= first + step) || hasMovableKeys;
}

/** Returns the index of a call's only key argument. Returns 0 if the call has no key, or may have several. */
export function singleKeyArgIndex(command: Command, args: CommandArgs): number {
  const first = command.keys[0];
  if (command.isSimple) return first;
  if (command.script !== undefined)
    return args.count > FIRST_SCRIPT_KEY_ARG_INDEX && parseInt64Arg(args, 2) === 1 ? FIRST_SCRIPT_KEY_ARG_INDEX : 0;
  return first < args.count && !mayHaveSeveralKeys(command, args) ? first : 0;
}

/** Copies of all keys of a call. */
export function commandKeys(command: Command, call: Call): EngineKey[] {
  return command.places?.(call) ?? keyArguments(command, call.args).map((arg) => copyKeyArg(call.args, call.db, arg));
}

/** Copies of a call's first keys, for checks and loads that need not be complete. */
export function commandKeysUpToLimit(
  command: Command,
  call: Call,
  limit: number = MAX_KEYS_EXTRACTED_PER_COMMAND,
): EngineKey[] {
  const { args, db } = call;
  if (command.runsQueue === true) return firstQueuedKeys(call, limit);
  if (command.places !== undefined) return command.places(call).slice(0, limit);
  return keyArguments(command, args)
    .slice(0, limit)
    .map((arg) => copyKeyArg(args, db, arg));
}

/** See `CommandRunner.declaredKeys`. */
export function declaredKeysOf(outer: Command, outerCall: Call): DeclaredKeys | undefined {
  const keys = commandKeysUpToLimit(outer, outerCall);
  if (keys.length === 0 || keys.length >= MAX_KEYS_EXTRACTED_PER_COMMAND) return undefined;
  const calls = outer.runsQueue === true ? queuedTransactionCalls(outerCall) : [{ command: outer, call: outerCall }];
  if (calls.some(({ command }) => command.coversDatabase)) return undefined;
  const areAll = calls.every(
    ({ command, call }) => command.script === undefined && !command.comesAfterAll?.(call.args),
  );
  return { keys, areAll };
}

function firstQueuedKeys(outer: Call, limit: number): EngineKey[] {
  const keys = (outer.session.transaction?.watched ?? []).slice(0, limit).map(({ key }) => key);
  for (const { call, command } of queuedTransactionCalls(outer, limit)) {
    if (keys.length >= limit) break;
    for (const key of commandKeysUpToLimit(command, call, limit - keys.length)) keys.push(key);
  }
  return keys;
}

/** A copy of the key in an argument. */
export function copyKeyArg(args: CommandArgs, db: number, arg: number): EngineKey {
  const bytes = args.bytes.slice(args.starts[arg], args.ends[arg]);
  return new EngineKey().pointAt(db, bytes, 0, bytes.length);
}

export function keyHashes(command: Command, args: CommandArgs, db: number): KeyHashes {
  const only = singleKeyArgIndex(command, args);
  if (only > 0) return keyHash(args, db, only);
  const hashes = new Set<number>();
  for (const arg of keyArguments(command, args)) hashes.add(keyHash(args, db, arg));
  return hashes;
}

function keyHash({ bytes, starts, ends }: CommandArgs, db: number, arg: number): number {
  return hash32(bytes, starts[arg] as number, ends[arg] as number, db) | 0;
}

export interface QueuedTransactionCall {
  readonly command: Command;
  readonly call: Call;
}

/**
 * Returns a call for each command that is queued in the connection's transaction. Each call has the database in which
 * its command will run, taking earlier queued SELECT commands into account.
 */
export function queuedTransactionCalls(outer: Call, limit?: number): QueuedTransactionCall[] {
  let { db } = outer;
  return (outer.session.transaction?.queue ?? []).slice(0, limit).map((queued) => {
    const call = outer.nested(queued.args, queued.db ?? db);
    db = queued.command.selects?.(call) ?? db;
    return { command: queued.command, call };
  });
}
