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

export function sliced(steps: (call: Call) => Steps): Pick<Row, 'run'> {
  return {
    run(call): void {
      for (const run = steps(call); run.next().done !== true; );
    },
  };
}
