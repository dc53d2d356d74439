/** Work that grows with a document is a generator, which yields wherever its caller may pause to serve others. */
export type Steps<Result = void> = Generator<void, Result, void>;

/** The approximate work between two yields, in scanned bytes. */
export const STEP_BYTES = 8192;

/** Runs the work without a pause. */
export function finish<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const step = steps.next();
    if (step.done === true) return step.value;
  }
}
