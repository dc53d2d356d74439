/**
 * Declares a command whose work grows with the size of a collection. Its code is a generator, which yields after each
 * element or small group of elements. At a `yield`, the node may serve other clients, while the command's keys do not
 * change.
 *
 * The generator may be abandoned at any `yield` and started again, so it must keep its state in local variables. Across
 * a `yield` it may keep collections, and cursors and spans of collections that it does not change. It must not keep
 * `call.view` or shared buffers.
 */
import type { Call } from '../call.ts';
import type { Row } from '../table/row.ts';

export type Steps<Result = void> = Generator<void, Result, void>;

/** Thrown to abandon a command that must run in slices. `execute` then starts it again (`long-command.ts`). */
export const NEEDS_SLICES: Error = new Error('the command must run again in slices');

/** A command that reads more pages, yields more often, or buffers more changes runs in slices. */
const MAX_INLINE_PAGES = 1024;
const MAX_INLINE_YIELDS = 1024;
const MAX_INLINE_BYTES: number = 2 * 1024 * 1024;

export function sliced(steps: (call: Call) => Steps): Pick<Row, 'run'> {
  return { run: (call) => runSteps(call, steps(call)) };
}

/** Runs a generator as the last action of a command. Inside a transaction or a script, it always runs to its end. */
export function runSteps(call: Call, steps: Steps): void {
  if (call.deferSteps !== undefined) return call.deferSteps(steps);
  const { node } = call;
  const pagesBefore = node.pageLookups;
  const maySlice = !call.isNested && !call.session.isScript && call.keyspace === node.keyspace;
  for (let yields = 1; steps.next().done !== true; yields += 1) {
    if (!maySlice) continue;
    const isLong =
      yields > MAX_INLINE_YIELDS ||
      node.pageLookups - pagesBefore > MAX_INLINE_PAGES ||
      call.keyspace.pendingBytes > MAX_INLINE_BYTES;
    if (isLong || (yields === 1 && node.probe.cruel('command-runs-long'))) throw NEEDS_SLICES;
  }
}
