/** Decides whether a command must wait because a long script or command holds its keys. */
import type { CommandHold } from '@torc/node/store/command-hold';
import type { KeyHold } from '@torc/node/store/key-holds';
import type { Call } from './call.ts';
import type { Command } from './command.ts';
import { commandKeys, queuedCalls } from './table/keys.ts';

export const BUSY = 'BUSY a script that has run for a long time holds these keys: wait, or end it with SCRIPT KILL';

/** Thrown to abandon a script that would write a key which a long command holds. It runs again afterwards. */
export const KEY_IS_HELD: Error = new Error('a long command holds a key of the script');

/** Returns the hold of a long command that has read a key which this command may write. The caller must wait for it. */
export function blockingCommand(call: Call, command: Command): CommandHold | undefined {
  const { keyspace, node } = call;
  const { commands } = node.holds;
  if (commands.length === 0 || keyspace !== node.keyspace || !(command.writes || command.runsQueue === true)) {
    return undefined;
  }
  const holds = commandHoldsOn(call, command);
  for (const hold of holds) hold.isAwaited = true;
  return holds[0];
}

/** Returns the holds of the long commands that have read one of this command's keys. */
export function commandHoldsOn(call: Call, command: Command): CommandHold[] {
  const keys = commandKeys(command, call);
  return call.node.holds.commands.filter((hold) => keys.some((key) => hold.covers(key)));
}

export function blockingHold(call: Call, command: Command): KeyHold | undefined {
  const { db, keyspace, localScriptAt, node, ringHost, scriptContext } = call;
  // A command that runs without a leader works on copies of the records.
  if (keyspace !== node.keyspace) return undefined;
  if (ringHost === undefined && command.writes) return node.holds.covering(db, 0);
  const calls = command.runsQueue === true ? queuedCalls(call) : [{ call, command }];
  const script = calls.find((one) => one.command.script !== undefined);
  if (script !== undefined) return node.holds.covering(script.call.db, localScriptAt ?? scriptContext?.position ?? 0);
  for (const { bucket, position } of commandKeys(command, call)) {
    const hold = node.holds.covering(bucket, position);
    if (hold !== undefined) return hold;
  }
  return undefined;
}
