/** Decides whether a command whose keys are in several slots or databases can run, instead of getting CROSSSLOT. */
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';

/** A database with siblings cannot take part, because an intent holds plain values. */
export function supportsCrossSlotCommands({ node, ringHost }: Call, db: number): boolean {
  if (ringHost === undefined || ringHost.multiOverSlots === 'refuse') return false;
  return node.buckets.some((bucket) => bucket.db === db && bucket.conflict !== 'siblings');
}

export function canRunAcrossSlots(call: Call, command: Command): boolean {
  if (!worksOnAcquiredRecords(command) || !supportsCrossSlotCommands(call, call.db)) return false;
  return command.places?.(call).every(({ bucket }) => supportsCrossSlotCommands(call, bucket)) ?? true;
}

/** Commands such as TORC.GET need version vectors, and others such as DBSIZE need all keys of their database. */
export function worksOnAcquiredRecords({ coversDatabase, optionsAt }: Command): boolean {
  return optionsAt === undefined && coversDatabase !== true;
}
