/**
 * Declares a command whose work grows with its arguments or with the size of a collection. Its code is a generator,
 * which yields after each element or small group of elements. At a `yield`, the node may serve other clients, while the
 * command's keys do not change.
 *
 * The generator may be abandoned at any `yield` and started again, so it must keep its state in local variables. Across
 * a `yield` it may keep collections, and cursors and spans of collections that it does not change. It must not keep
 * `call.view` or shared buffers.
 *
 * Declare generator functions once, not in each call: V8 takes about 5 µs to create one, with a prototype of its own.
 */
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { MAX_KEYS_EXTRACTED_PER_COMMAND } from '../table/keys.ts';
import type { CommandTableRow } from '../table/row.ts';

export type TimeSlicedSteps<Result = void> = Generator<void, Result, void>;

/** A command that reads more pages, yields more often, or buffers more changes runs in slices. */
const MAX_INLINE_PAGES = 1024;
const MAX_INLINE_YIELDS = 1024;
export const MAX_INLINE_BYTES: number = 2 * 1024 * 1024;

/** A command or transaction with more arguments runs long: it may have too many keys to load from disk in advance. */
export const MAX_ARGS_BEFORE_TIME_SLICING: number = MAX_KEYS_EXTRACTED_PER_COMMAND;

/** The cost of the work between two yields, in the units of `RunTimeMeter`. */
export const WORK_UNITS_PER_YIELD = 4;

/** The same cost as a size, for `warnOfStall`. */
const YIELD_BYTES = 4096;

export function timeSlicedCommandHandler(steps: (call: Call) => TimeSlicedSteps): Pick<CommandTableRow, 'run'> {
  return { run: (call) => runTimeSlicedSteps(call, steps(call)) };
}

/** Runs a generator as the last action of a command. It runs to its end unless the call may run long. */
export function runTimeSlicedSteps(call: Call, steps: TimeSlicedSteps): void {
  if (call.slicing.deferSteps !== undefined) return call.slicing.deferSteps(steps);
  const { node } = call;
  const mayRestart = call.keyspace === node.keyspace || call.origin.crossSlot !== undefined;
  if (call.slicing.mayRunLong && mayRestart) return runWithinBudget(call, steps);
  // The total is unknown, so the stall warning to the peers grows with the work. Small work causes none.
  while (steps.next().done !== true) node.warnOfStall(YIELD_BYTES);
}

/** Whether the command may throw a `Restart` now. It may not in a long run, or across slots. */
export function mayRestartCommand({ keyspace, node, slicing }: Call): boolean {
  return slicing.mayRunLong && keyspace === node.keyspace;
}

/** Counts work of the current run. Throws a `Restart` if the run must not go on in this turn. */
export function countWorkOrRestart({ node }: Call, units: number): void {
  const kind = node.runTime.spend(units);
  if (kind !== undefined) throw new Restart({ kind });
}

function runWithinBudget(call: Call, steps: TimeSlicedSteps): void {
  const { keyspace, node } = call;
  if (call.args.count > MAX_ARGS_BEFORE_TIME_SLICING) throw new Restart({ kind: 'long-run' });
  const pagesBefore = node.pageLookups;
  const bytesBefore = keyspace.pendingBytes;
  if (steps.next().done === true) return;
  if (node.probe.cruel('command-runs-long')) throw new Restart({ kind: 'long-run' });
  node.runTime.begin();
  try {
    let countedPages = pagesBefore;
    let yields = 0;
    do {
      const { pageLookups } = node;
      countWorkOrRestart(call, WORK_UNITS_PER_YIELD + pageLookups - countedPages);
      node.runSize.cover(call.reply.end - call.replyBegin);
      countedPages = pageLookups;
      yields += 1;
      const isLong =
        yields > MAX_INLINE_YIELDS ||
        pageLookups - pagesBefore > MAX_INLINE_PAGES ||
        keyspace.pendingBytes - bytesBefore > MAX_INLINE_BYTES;
      if (isLong) throw new Restart({ kind: 'long-run' });
    } while (steps.next().done !== true);
  } finally {
    node.runTime.end();
  }
}
