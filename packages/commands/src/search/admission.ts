/** Limits the searches that run on one node at a time. Each has a bounded memory, so this bounds that of all. */

/** Published in `docs/reference/limits.md`. */
const MAX_RUNNING = 8;

interface Admission {
  runningCount: number;
  readonly waiting: Set<(isAdmitted: boolean) => void>;
}

const admissions = new WeakMap<object, Admission>();

/**
 * Runs the searches of a node in the order of their arrival. Resolves to `undefined` if the search was still waiting
 * when `expiry` resolved.
 */
export async function admitSearch<Result>(
  node: object,
  expiry: Promise<void>,
  search: () => Promise<Result>,
): Promise<{ readonly result: Result } | undefined> {
  const admission = admissions.getOrInsertComputed(node, () => ({ runningCount: 0, waiting: new Set() }));
  const { waiting } = admission;
  if (admission.runningCount < MAX_RUNNING) admission.runningCount += 1;
  else {
    const turn = Promise.withResolvers<boolean>();
    waiting.add(turn.resolve);
    void expiry.then(() => waiting.delete(turn.resolve) && turn.resolve(false));
    if (!(await turn.promise)) return undefined;
  }
  try {
    return { result: await search() };
  } finally {
    // The next search inherits the place.
    const [next] = waiting;
    if (next === undefined) admission.runningCount -= 1;
    else {
      waiting.delete(next);
      next(true);
    }
  }
}
