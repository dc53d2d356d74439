/** The keys of a command that was sampled, in memory of their own, and their names in a sketch. */
import { positionOf, slotOf } from '@torc/base/position';
import type { Level } from '@torc/node/admin/ring-api';
import type { Access, SampledKey } from '@torc/node/balancing/heat-meter';
import { byteString, type CommandArgs } from '@torc/commands/args';
import type { Command } from '@torc/commands/command';
import { readLevelAt } from '@torc/commands/routing/levels';
import type { Session } from '@torc/commands/session';
import { keyArguments } from '@torc/commands/table/keys';

/** Published in `docs/operating/limits.md`. */
const MOST_KEY_BYTES = 1024;
const MOST_KEYS = 64;

const COPY_LEVELS: readonly string[] = ['one', 'local_one', '1'];

export interface SampledKeys {
  readonly keys: readonly SampledKey[];
  /** Each stands for so many keys of the command. */
  readonly stride: number;
}

/** Those of EXEC are the keys of its queue. `draw`, from 0 up to 1, picks some where there are too many. */
export function sampledKeys(command: Command, session: Session, draw: number): SampledKeys {
  const calls = command.name === 'exec' ? (session.transaction?.queue ?? []) : [{ command, args: session.args }];
  const places = calls.map((call) => keyArguments(call.command, call.args.count));
  const stride = Math.ceil(places.reduce((sum, { length }) => sum + length, 0) / MOST_KEYS);
  const keys: SampledKey[] = [];
  let { db } = session;
  let at = Math.floor(draw * stride);
  for (const [i, { command: row, args }] of calls.entries()) {
    const own = places[i] ?? [];
    if (row.name === 'select') db = Number(byteString(args, 1)) & 0xffff;
    for (; at < own.length; at += stride) keys.push(keyAt(session, row, args, own[at] as number, db));
    at -= own.length;
  }
  return { keys, stride };
}

/** The key behind a name; undefined: the session's user may not read it. */
export function shownKey(name: string, session: Session): { readonly db: number; readonly key: Buffer } | undefined {
  const colon = name.indexOf(':');
  const [db, key] = [Number(name.slice(0, colon)), Buffer.from(name.slice(colon + 1), 'latin1')];
  if (!session.isChecked) return { db, key };
  if (session.account === undefined) return undefined;
  return (session.account.rights.readable(db)?.(key, 0, key.length) ?? true) ? { db, key } : undefined;
}

function keyAt(session: Session, command: Command, args: CommandArgs, arg: number, db: number): SampledKey {
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  // A key is kept whole or not at all: rights cannot be checked on a part of it.
  const name = end - start > MOST_KEY_BYTES ? undefined : `${db}:${byteString(args, arg)}`;
  const position = positionOf(args.bytes, start, end);
  return { db, slot: slotOf(position), name, access: accessOf(command, args, readLevelAt(session, position)) };
}

function accessOf({ name, writes }: Command, args: CommandArgs, readLevel: Level): Access {
  if (writes) return 'write';
  const word = (arg: number): string => byteString(args, arg).toLowerCase();
  const namesLevel = name === 'torc.get' && args.count > 3 && word(2) === 'level';
  const level = namesLevel ? word(3) : String(readLevel);
  return COPY_LEVELS.includes(level) ? 'copy' : 'read';
}
