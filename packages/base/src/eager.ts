/**
 * Runs work that rarely has to wait. It is written as a generator, with `yield* waitFor(...)` in place of `await`.
 * Unlike an async function, it returns its result directly if it has not waited, so its caller can continue at once.
 */
export type EagerSteps<Result> = Generator<Promise<unknown>, Result, unknown>;

export type MaybePromise<Result> = Result | Promise<Result>;

export function* waitFor<Result>(result: MaybePromise<Result>): EagerSteps<Result> {
  return result instanceof Promise ? ((yield result) as Result) : result;
}

/** As in an async function, an error becomes a rejected promise. */
export function runEagerly<Result>(steps: EagerSteps<Result>): MaybePromise<Result> {
  try {
    const step = steps.next();
    return step.done === true ? step.value : finish(steps, step.value);
  } catch (error) {
    if (!(error instanceof Error)) throw error;
    return Promise.reject(error);
  }
}

async function finish<Result>(steps: EagerSteps<Result>, first: Promise<unknown>): Promise<Result> {
  for (let pending = first; ;) {
    const step = await pending.then(
      (result) => steps.next(result),
      (error: unknown) => steps.throw(error),
    );
    if (step.done === true) return step.value;
    pending = step.value;
  }
}
