/**
 * Decides whether a command must wait because a long run locks its keys. Only a command's first keys are checked. If it
 * writes another locked key, the long run starts again.
 */
import type { KeyHold } from '@torc/node/store/key-hold';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { firstKeysOf, MAX_INSPECTED_KEYS, queuedCalls } from './table/keys.ts';

export const BUSY_ERROR =
  'BUSY a script that has run for a long time holds these keys: wait, or end it with SCRIPT KILL';

/** Returns a lock for which the command must wait. */
export function conflictingHold(call: Call, command: Command): KeyHold | undefined {
  return conflictingScriptHold(call, command) ?? conflictingCommandHold(call, command);
}

/** Returns the lock of a long command or transaction that has accessed a key which this command may write. */
export function conflictingCommandHold(call: Call, command: Command): KeyHold | undefined {
  if (call.keyspace !== call.node.keyspace || !(command.writes || command.runsQueue === true)) return undefined;
  const holds = sharedHoldsOn(call, command);
  for (const hold of holds) hold.isAwaited = true;
  return holds[0];
}

/** Returns the barrier of a flush of the call's database. A script may have selected that database after its start. */
export function conflictingFlushHold({ db, keyspace, node }: Call): KeyHold | undefined {
  const barrier = keyspace === node.keyspace ? node.holds.barrierOf(db) : undefined;
  if (barrier !== undefined) barrier.isAwaited = true;
  return barrier;
}

/** Returns the locks of the long commands and transactions that have accessed one of this command's keys. */
export function sharedHoldsOn(call: Call, command: Command): KeyHold[] {
  const holds = call.node.holds.all.filter(({ isExclusive }) => !isExclusive);
  const keys = holds.length === 0 ? [] : firstKeysOf(command, call);
  return holds.filter((hold) => keys.some((key) => hold.covers(key)));
}

function conflictingScriptHold(call: Call, command: Command): KeyHold | undefined {
  const { db, keyspace, node, ringHost } = call;
  const { localScriptAt, scriptContext } = call.origin;
  const { holds } = node;
  // A command that runs without a leader works on copies of the records.
  if (keyspace !== node.keyspace || !holds.all.some(({ isExclusive }) => isExclusive)) return undefined;
  const own = ringHost === undefined && command.writes ? holds.exclusiveAt(db, 0) : undefined;
  if (own !== undefined) return own;
  const calls = command.runsQueue === true ? queuedCalls(call, MAX_INSPECTED_KEYS) : [{ call, command }];
  const script = calls.find((one) => one.command.script !== undefined);
  if (script !== undefined) return holds.exclusiveAt(script.call.db, localScriptAt ?? scriptContext?.position ?? 0);
  for (const { bucket, position } of firstKeysOf(command, call)) {
    const hold = holds.exclusiveAt(bucket, position);
    if (hold !== undefined) return hold;
  }
  return undefined;
}
