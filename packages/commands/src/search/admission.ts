/** Limits the searches that run on one node at a time. Each has a bounded memory, so this bounds that of all. */

/** Published in `docs/reference/limits.md`. */
const MAX_RUNNING = 8;

interface Admission {
  runningCount: number;
  /** Each connection has at most one waiting search that has not timed out. */
  readonly waiting: (() => void)[];
}

const admissions = new WeakMap<object, Admission>();

/** Runs the searches of a node in the order of their arrival. */
export async function admitSearch<Result>(node: object, search: () => Promise<Result>): Promise<Result> {
  const admission = admissions.getOrInsertComputed(node, () => ({ runningCount: 0, waiting: [] }));
  if (admission.runningCount < MAX_RUNNING) admission.runningCount += 1;
  else await new Promise<void>((resolve) => void admission.waiting.push(resolve));
  try {
    return await search();
  } finally {
    // The next search inherits the place.
    const next = admission.waiting.shift();
    if (next === undefined) admission.runningCount -= 1;
    else next();
  }
}
