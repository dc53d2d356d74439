/**
 * The three statistics that a benchmark reports over its rounds. The median is robust against one disturbed round; the
 * minimum and maximum show how much the rounds vary.
 */
export interface MinMedianMax {
  readonly min: number;
  readonly median: number;
  readonly max: number;
}

/**
 * Returns the minimum, median and maximum of the values. For an even number of values, the median is the mean of the
 * middle two. Throws if the list is empty or a value is not finite.
 */
export function minMedianMaxOf(values: readonly number[]): MinMedianMax {
  if (values.length === 0) throw new RangeError('a spread needs at least one value');
  if (values.some((value) => !Number.isFinite(value))) throw new RangeError('a spread needs finite values');
  const sorted = values.toSorted((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] as number;
  const lower = sorted.length % 2 === 0 ? (sorted[middle - 1] as number) : upper;
  return { min: sorted[0] as number, median: (lower + upper) / 2, max: sorted.at(-1) as number };
}

/**
 * Returns the median, minimum and maximum of the per-round ratios. A round measures both sides within seconds, so a
 * slowdown of the machine affects both. A ratio of two medians would compare measurements from different times.
 */
export function ratioMinMedianMax(numerators: readonly number[], denominators: readonly number[]): MinMedianMax {
  if (numerators.length !== denominators.length) throw new RangeError('a ratio needs both sides of each round');
  return minMedianMaxOf(numerators.map((value, round) => value / (denominators[round] as number)));
}

/** Returns the percentile by the nearest-rank method. */
export function percentile(values: readonly number[], fraction: number): number {
  if (values.length === 0) throw new RangeError('a percentile needs at least one value');
  const sorted = values.toSorted((a, b) => a - b);
  const rank = Math.max(1, Math.ceil(fraction * sorted.length));
  return sorted[Math.min(rank, sorted.length) - 1] as number;
}
