/**
 * Decides whether a command must wait because a long run locks its keys. Only a command's first keys are checked. If it
 * writes another locked key, the long run starts again.
 */
import type { KeyLock } from '@torc/node/store/key-lock';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { commandKeysUpToLimit, MAX_KEYS_EXTRACTED_PER_COMMAND, queuedTransactionCalls } from './table/keys.ts';

export const SCRIPT_BUSY_ERROR =
  'BUSY a script that has run for a long time holds these keys: wait, or end it with SCRIPT KILL';

/** Returns a lock for which the command must wait. */
export function conflictingKeyLock(call: Call, command: Command): KeyLock | undefined {
  return conflictingScriptLock(call, command) ?? keyLockBlockingCommandWrites(call, command);
}

/** Returns the lock of a long command or transaction that has accessed a key which this command may write. */
export function keyLockBlockingCommandWrites(call: Call, command: Command): KeyLock | undefined {
  if (call.keyspace !== call.node.keyspace || !(command.writes || command.runsQueue === true)) return undefined;
  const keyLocks = sharedLocksOnCommandKeys(call, command);
  for (const lock of keyLocks) lock.isAwaited = true;
  return keyLocks[0];
}

/** Returns the barrier of a flush of the call's database. A script may have selected that database after its start. */
export function conflictingFlushLock({ db, keyspace, node }: Call): KeyLock | undefined {
  return keyspace === node.keyspace ? node.keyLocks.barrierOf(db) : undefined;
}

/** Returns the locks of the long commands and transactions that have accessed one of this command's keys. */
export function sharedLocksOnCommandKeys(call: Call, command: Command): KeyLock[] {
  const keyLocks = call.node.keyLocks.all.filter(({ isExclusive }) => !isExclusive);
  const keys = keyLocks.length === 0 ? [] : commandKeysUpToLimit(command, call);
  return keyLocks.filter((lock) => keys.some((key) => lock.covers(key)));
}

function conflictingScriptLock(call: Call, command: Command): KeyLock | undefined {
  const { db, keyspace, node, ringHost } = call;
  const { localScriptAt, scriptContext } = call.origin;
  const { keyLocks } = node;
  // A command that runs without a leader works on copies of the records.
  if (keyspace !== node.keyspace || !keyLocks.all.some(({ isExclusive }) => isExclusive)) return undefined;
  const own = ringHost === undefined && command.writes ? keyLocks.exclusiveAt(db, 0) : undefined;
  if (own !== undefined) return own;
  const calls =
    command.runsQueue === true ? queuedTransactionCalls(call, MAX_KEYS_EXTRACTED_PER_COMMAND) : [{ call, command }];
  const script = calls.find((one) => one.command.script !== undefined);
  if (script !== undefined) return keyLocks.exclusiveAt(script.call.db, localScriptAt ?? scriptContext?.position ?? 0);
  for (const { bucket, position } of commandKeysUpToLimit(command, call)) {
    const lock = keyLocks.exclusiveAt(bucket, position);
    if (lock !== undefined) return lock;
  }
  return undefined;
}
