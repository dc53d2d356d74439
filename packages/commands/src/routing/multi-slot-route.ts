/**
 * Decides how a sharded database runs a command or transaction whose keys are in several slots. Routing acts on the
 * decision, and an unsharded database records it (`multi-slot-use.ts`). It depends only on the commands;
 * `supportsCrossSlotCommands` says whether the ring and the database allow the route `cross-slot`.
 */
import type { CommandArgs } from '../args.ts';
import type { Command } from '../command.ts';
import { worksOnAcquiredRecords } from '../cross-slot/support.ts';
import type { RingAccess } from '../ring-access.ts';
import { SlotComparison } from './slot-comparison.ts';

/**
 * - `split`: each partition runs its own part.
 * - `fetch`: the client's node fetches the values, and runs the command on them.
 * - `each-key`: a blocking command tries and awaits its keys separately.
 * - `cross-slot`: it runs atomically (`../cross-slot`).
 */
export type MultiSlotRoute = 'split' | 'fetch' | 'each-key' | 'cross-slot' | 'refused';

/** A queued command that runs on the leaders of its keys. */
export interface RoutedCommand {
  readonly command: Command;
  readonly args: CommandArgs;
}

/** `mayBlock` says whether the call would wait for data. */
export function routeOfCommand(command: Command, mayBlock = false): MultiSlotRoute {
  if (command.acrossSlots !== undefined) return command.acrossSlots === 'values' ? 'fetch' : 'split';
  if (mayBlock && command.blocking?.forKey !== undefined) return 'each-key';
  return worksOnAcquiredRecords(command) ? 'cross-slot' : 'refused';
}

export function maySplitTransaction(ringHost: RingAccess | undefined, watchedCount: number): boolean {
  return (ringHost?.multiOverSlots ?? 'each') === 'each' && watchedCount === 0;
}

export function routeOfTransaction(commands: readonly RoutedCommand[], maySplit: boolean): MultiSlotRoute {
  if (maySplit && commands.every(runsInSplitTransaction)) return 'split';
  return commands.every(({ command }) => worksOnAcquiredRecords(command)) ? 'cross-slot' : 'refused';
}

export function runsInSplitTransaction({ command, args }: RoutedCommand): boolean {
  if (!command.isSeparable(args)) return false;
  if (command.isSimple || routeOfCommand(command) === 'split') return true;
  return new SlotComparison().addKeys(command, args).differing === undefined;
}

/** The route of a script or transaction with a command on all keys. DBSIZE runs after the rest of its transaction. */
export function routeWithAllKeys({ begin, scansRing }: Command, within: 'script' | 'transaction'): MultiSlotRoute {
  if (within === 'script') return scansRing === true ? 'cross-slot' : 'refused';
  return begin === undefined ? 'split' : 'refused';
}
