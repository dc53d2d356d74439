/**
 * Decides how a sharded database runs a command or transaction whose keys are in several slots. Routing acts on the
 * decision, and an unsharded database records it (`multi-slot-use.ts`). `supportsCrossSlotCommands` says whether the
 * ring and the database allow the route `cross-slot`.
 *
 * Splitting gives up atomicity, so it needs a choice by the user: `--multi-over-slots`, a level that may run without a
 * leader, or a database with siblings.
 */
import type { Level } from '@torc/base/consistency-level';
import type { CommandArgs } from '../args.ts';
import type { Call } from '../call.ts';
import type { Command } from '../command.ts';
import { worksOnAcquiredRecords } from '../cross-slot/support.ts';
import { type CrossSlotTransactionMode, DEFAULT_CROSS_SLOT_TRANSACTION_MODE } from '../ring-access.ts';
import { consistencyLevelOf } from './levels.ts';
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
export function routeOfCommand(call: Call, command: Command, mayBlock = false): MultiSlotRoute {
  if (command.acrossSlots !== undefined && maySplitCommand(call, command))
    return command.acrossSlots === 'values' ? 'fetch' : 'split';
  if (mayBlock && command.blocking?.forKey !== undefined) return 'each-key';
  return worksOnAcquiredRecords(command) ? 'cross-slot' : 'refused';
}

/** WATCH is always split, because EXEC compares the versions of all its keys at one instant. */
function maySplitCommand(call: Call, command: Command): boolean {
  if (command.skipsQueue === true || modeOf(call) !== 'atomic') return true;
  return waivesAtomicity(call, call.db, consistencyLevelOf(call, command));
}

/** Whether a transaction without WATCH may be split, if it has this level and uses these databases. */
export function maySplitTransaction(call: Call, level: Level, databases: readonly number[]): boolean {
  const mode = modeOf(call);
  return mode === 'atomic' ? databases.some((db) => waivesAtomicity(call, db, level)) : mode === 'each';
}

function modeOf({ node, ringHost }: Call): CrossSlotTransactionMode {
  if (node.probe.planted('splits-by-default')) return 'each';
  return ringHost?.multiOverSlots ?? DEFAULT_CROSS_SLOT_TRANSACTION_MODE;
}

/** Two-phase commit needs the leaders of all keys, and its intents cannot hold siblings. */
function waivesAtomicity({ node, ringHost }: Call, db: number, level: Level): boolean {
  if (node.buckets.some((bucket) => bucket.db === db && bucket.conflict === 'siblings')) return true;
  return ringHost?.leaders.mayRunWithoutLeader(db, level) === true;
}

export function routeOfTransaction(commands: readonly RoutedCommand[], maySplit: boolean): MultiSlotRoute {
  if (maySplit && commands.every(runsInSplitTransaction)) return 'split';
  return commands.every(({ command }) => worksOnAcquiredRecords(command)) ? 'cross-slot' : 'refused';
}

export function runsInSplitTransaction({ command, args }: RoutedCommand): boolean {
  if (!command.isSeparable(args)) return false;
  if (command.isSimple || isSplitByKeys(command)) return true;
  return new SlotComparison().addKeys(command, args).differing === undefined;
}

/** Whether each leader can run the command on its own keys. */
export function isSplitByKeys({ acrossSlots }: Command): boolean {
  return acrossSlots !== undefined && acrossSlots !== 'values';
}

/** The route of a script or transaction with a command on all keys. DBSIZE runs after the rest of its transaction. */
export function routeWithAllKeys({ begin, scansRing }: Command, within: 'script' | 'transaction'): MultiSlotRoute {
  if (within === 'script') return scansRing === true ? 'cross-slot' : 'refused';
  return begin === undefined ? 'split' : 'refused';
}
