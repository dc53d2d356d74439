/**
 * Records, on a standalone node, the databases in which clients use several slots atomically. A ring would reject such
 * commands unless the database is unsharded, so `torc add` warns about them before it converts the node.
 */
import { slotOf } from '@torc/base/position';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { hasSeveralKeys, leadingKeys, MAX_LEADING_KEYS, type QueuedCall, queuedCalls } from '../table/keys.ts';

export function noteMultiSlotUse(call: Call, command: Command): void {
  const { multiSlotDatabases } = call.node;
  if (call.ringHost !== undefined || multiSlotDatabases.has(call.db) || !needsOneSlot(call, command)) return;
  const slots = leadingKeys(command, call).map(({ position }) => slotOf(position));
  if (slots.some((slot) => slot !== slots[0])) multiSlotDatabases.add(call.db);
}

/** Whether a ring runs this call only if all its keys share a slot, instead of splitting it among the leaders. */
function needsOneSlot(call: Call, command: Command): boolean {
  if (command.script !== undefined) return Number(call.int64(2)) > 1;
  if (command.blocking?.forKey !== undefined) return false;
  if (command.runsQueue !== true) return command.acrossSlots === undefined && hasSeveralKeys(command, call.args);
  if ((call.session.transaction?.watched.length ?? 0) > 0) return true;
  return queuedCalls(call, MAX_LEADING_KEYS).some((one) => hasKeys(one) && !one.command.isSeparable(one.call.args));
}

function hasKeys({ call, command }: QueuedCall): boolean {
  return leadingKeys(command, call, 1).length > 0;
}
