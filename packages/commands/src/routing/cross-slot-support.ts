/** Decides whether a command whose keys are in several slots can run, instead of getting CROSSSLOT. */
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';

/** A database with siblings cannot, because an intent holds plain values. */
export function supportsCrossSlotCommands({ node, ringHost }: Call, db: number): boolean {
  if (ringHost?.leaders.allowsTransactions !== true || ringHost.multiOverSlots === 'refuse') return false;
  return node.buckets.some((bucket) => bucket.db === db && bucket.conflict !== 'siblings');
}

/** Whether the command may run in a cross-slot transaction in `db`. Commands such as TORC.GET may not. */
export function canRunAcrossSlots(call: Call, command: Command, db: number = call.db): boolean {
  if (call.db !== db || command.optionsAt !== undefined || !supportsCrossSlotCommands(call, db)) return false;
  return command.places?.(call).every(({ bucket }) => bucket === db) ?? true;
}
