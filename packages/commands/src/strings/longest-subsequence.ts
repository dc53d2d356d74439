/** Finds the longest common subsequence of two strings. It uses Redis's algorithm, so it breaks ties the same way. */

export interface SubsequenceMatchRange {
  readonly aFrom: number;
  readonly aTo: number;
  readonly bFrom: number;
  readonly bTo: number;
}

export interface CommonSubsequence {
  readonly length: number;
  readonly bytes: Uint8Array;
  /** The matching ranges, last first. Their ends are inclusive. */
  readonly ranges: readonly SubsequenceMatchRange[];
}

export function lcsCellCount(a: Uint8Array, b: Uint8Array): number {
  return (a.length + 1) * (b.length + 1);
}

export function commonSubsequence(a: Uint8Array, b: Uint8Array): CommonSubsequence {
  const width = b.length + 1;
  const lengths = lengthsOf(a, b);
  const length = lengths[a.length * width + b.length] as number;
  const bytes = new Uint8Array(length);
  const ranges: SubsequenceMatchRange[] = [];
  let left = length;
  let i = a.length;
  let j = b.length;
  while (i > 0 && j > 0) {
    if (a[i - 1] === b[j - 1]) {
      const [aTo, bTo] = [i - 1, j - 1];
      for (; i > 0 && j > 0 && a[i - 1] === b[j - 1]; i -= 1, j -= 1) bytes[--left] = a[i - 1] as number;
      ranges.push({ aFrom: i, aTo, bFrom: j, bTo });
    } else if ((lengths[(i - 1) * width + j] as number) > (lengths[i * width + j - 1] as number)) {
      i -= 1;
    } else {
      j -= 1;
    }
  }
  return { length, bytes, ranges };
}

/** The length of the longest common subsequence of every pair of prefixes. */
function lengthsOf(a: Uint8Array, b: Uint8Array): Uint32Array {
  const width = b.length + 1;
  const lengths = new Uint32Array(lcsCellCount(a, b));
  for (let i = 1; i <= a.length; i += 1) {
    const row = i * width;
    for (let j = 1; j <= b.length; j += 1) {
      if (a[i - 1] === b[j - 1]) {
        lengths[row + j] = (lengths[row - width + j - 1] as number) + 1;
      } else {
        lengths[row + j] = Math.max(lengths[row - width + j] as number, lengths[row + j - 1] as number);
      }
    }
  }
  return lengths;
}
