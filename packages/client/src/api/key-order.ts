/** Runs operations side by side, those on one key one after the other, in the order in which they were given. */
import { groupBy } from '@torc/base/group-by';

export async function runInKeyOrder<O, R>(
  operations: readonly O[],
  nameOf: (operation: O) => string,
  window: number,
  run: (operation: O, at: number) => Promise<R>,
): Promise<readonly R[]> {
  const chains = groupBy([...operations.keys()], (at) => nameOf(operations[at] as O));
  const results = new Array<R>(operations.length);
  const waiting = [...chains.values()];
  let next = 0;
  const lane = async (): Promise<void> => {
    for (let chain = waiting[next++]; chain !== undefined; chain = waiting[next++]) {
      for (const at of chain) results[at] = await run(operations[at] as O, at);
    }
  };
  await Promise.all(Array.from({ length: Math.min(window, waiting.length) }, lane));
  return results;
}
