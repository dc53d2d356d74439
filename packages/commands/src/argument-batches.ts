/**
 * Runs a command that does the same for each of its arguments, such as SADD or DEL, in batches, and yields between
 * them. A call with few arguments is one batch. It creates no generator, which would make it up to a fifth slower.
 */
import type { CommandArgs } from './args.ts';
import type { Call } from './call.ts';
import { YieldPacer } from './slicing/yield-pacer.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from './slicing/sliced.ts';

const MAX_FEW_ARGS = 64;
const MAX_FEW_BYTES: number = 256 * 1024;

/** `Subject` is passed to every batch. It is usually the collection that the command has opened. */
export interface ArgumentBatchingSpec<Subject = undefined> {
  /** The index of the first item's first argument. The last item ends the command. */
  readonly first: number;
  /** The number of arguments of each item. */
  readonly width: number;
  /** Handles the arguments from `first` up to `end`. Returns the number of items that count for the reply. */
  run(call: Call, first: number, end: number, subject: Subject): number;
  /** Receives the sum of the results of `run`. */
  finish?(call: Call, count: number, subject: Subject): void;
}

/** Whether a command can handle all these arguments without yielding. */
export function argsFitOneBatch({ starts, ends, count }: CommandArgs): boolean {
  return count <= MAX_FEW_ARGS && (ends[count - 1] as number) - (starts[0] as number) <= MAX_FEW_BYTES;
}

/** It must be the last action of a command. */
export function runInArgumentBatches<Subject>(
  call: Call,
  batches: ArgumentBatchingSpec<Subject>,
  subject: Subject,
): void {
  if (!argsFitOneBatch(call.args)) return runTimeSlicedSteps(call, batchSteps(call, batches, subject));
  const count = batches.run(call, batches.first, call.args.count, subject);
  batches.finish?.(call, count, subject);
}

function* batchSteps<Subject>(call: Call, batches: ArgumentBatchingSpec<Subject>, subject: Subject): TimeSlicedSteps {
  let count = 0;
  yield* forEachArgumentBatch(call.args, batches, (first, end) => (count += batches.run(call, first, end, subject)));
  batches.finish?.(call, count, subject);
}

/** Calls `visit` with consecutive ranges of whole items. */
export function* forEachArgumentBatch(
  { starts, ends, count }: CommandArgs,
  { first, width }: Pick<ArgumentBatchingSpec, 'first' | 'width'>,
  visit: (first: number, end: number) => void,
): TimeSlicedSteps {
  const pace = new YieldPacer();
  let start = first;
  for (let end = first + width; end < count; end += width) {
    if (!pace.shouldYield((ends[end - 1] as number) - (starts[end - width] as number))) continue;
    visit(start, end);
    start = end;
    yield;
  }
  visit(start, count);
}
