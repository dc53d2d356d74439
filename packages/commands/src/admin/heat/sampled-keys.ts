/** Copies the keys of a sampled command, and converts between keys and their names in the hot key sketch. */
import { latin1Bytes } from '@torc/base/bytes';
import { ringPositionOf, slotOf } from '@torc/base/position';
import type { SampledKey } from '@torc/control/balancing/heat-meter';
import { argText } from '../../args.ts';
import type { Call } from '../../call.ts';
import type { Command } from '../../command.ts';
import { explicitConsistencyLevelOf, readConsistencyLevelFor } from '../../routing/levels.ts';
import { keyArguments, type QueuedTransactionCall, queuedTransactionCalls } from '../../table/keys.ts';

const MAX_KEY_BYTES = 1024;
const MAX_KEYS = 64;

const REPLICA_READ_LEVELS: readonly string[] = ['one', 'local_one', '1'];

export interface SampledKeys {
  readonly keys: readonly SampledKey[];
  /**
   * The weight of each sampled key. It is greater than 1 if the command has so many keys that only some were sampled.
   */
  readonly stride: number;
}

/**
 * Copies the keys of a sampled command. For EXEC, these are the keys of its queued commands. If there are too many,
 * `draw`, a random number in [0, 1), selects a subset.
 */
export function sampleCommandKeys(command: Command, call: Call, draw: number): SampledKeys {
  const calls = command.runsQueue === true ? queuedTransactionCalls(call) : [{ command, call }];
  const places = calls.map((one) => keyArguments(one.command, one.call.args));
  const stride = Math.ceil(places.reduce((sum, { length }) => sum + length, 0) / MAX_KEYS);
  const keys: SampledKey[] = [];
  let at = Math.floor(draw * stride);
  for (const [i, one] of calls.entries()) {
    const own = places[i] ?? [];
    for (; at < own.length; at += stride) keys.push(sampledKey(one, own[at] as number));
    at -= own.length;
  }
  return { keys, stride };
}

/** Like `parseHotKeyIntoDbAndKey`, but returns `undefined` if the session's user may not read the key. */
export function parseHotKeyIfUserMayReadIt(
  name: string,
  call: Call,
): { readonly db: number; readonly key: Uint8Array } | undefined {
  const { db, key } = parseHotKeyIntoDbAndKey(name);
  if (!call.session.needsAclCheck) return { db, key };
  if (call.session.account === undefined) return undefined;
  return (call.session.account.rights.readable(db)?.(key, 0, key.length) ?? true) ? { db, key } : undefined;
}

/** Decodes an entry name of the hot key sketch into its database and key. */
export function parseHotKeyIntoDbAndKey(name: string): { readonly db: number; readonly key: Uint8Array } {
  const colon = name.indexOf(':');
  return { db: Number(name.slice(0, colon)), key: latin1Bytes(name.slice(colon + 1)) };
}

function sampledKey({ call, command }: QueuedTransactionCall, arg: number): SampledKey {
  const { args, db } = call;
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  // A key that is too long is not tracked by name. Truncating it is not an option, because ACL key permissions could
  // not be checked on a truncated key.
  const name = end - start > MAX_KEY_BYTES ? undefined : `${db}:${argText(args, arg)}`;
  const position = ringPositionOf(args.bytes, start, end);
  const readsLocalReplica = REPLICA_READ_LEVELS.includes(
    String(explicitConsistencyLevelOf(call, command) ?? readConsistencyLevelFor(call, command, position)),
  );
  return { db, slot: slotOf(position), name, access: command.writes ? 'write' : readsLocalReplica ? 'copy' : 'read' };
}
