/** The hashes of a command's keys, which detect conflicts between commands. A collision only causes a needless wait. */

/** The hash of a command's only key, or the hashes of all its keys. */
export type KeyHashes = number | ReadonlySet<number>;

/** Whether two commands may share a key. `undefined` stands for a command that may use any key. */
export function keyHashesOverlap(a: KeyHashes | undefined, b: KeyHashes | undefined): boolean {
  if (a === undefined || b === undefined) return true;
  if (typeof a === 'number') return typeof b === 'number' ? a === b : b.has(a);
  if (typeof b === 'number') return a.has(b);
  if (a.size > b.size) return keyHashesOverlap(b, a);
  for (const key of a) if (b.has(key)) return true;
  return false;
}
