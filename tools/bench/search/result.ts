/** The figures that the search benchmark reports, and their text. */
import { percentile } from '../statistics.ts';

export interface Result {
  readonly figures: Readonly<Record<string, number>>;
  readonly text: string;
}

/** Prints a result, and keeps its figures for the result file. */
export type Report = (title: string, result: Result) => void;

export function rateResult(count: number, elapsedMs: number): Result {
  const perSecond = (1000 * count) / elapsedMs;
  const text = `${Math.round(perSecond).toLocaleString('en-US')} per second, for ${(elapsedMs / 1000).toFixed(1)} s`;
  return { figures: { perSecond, elapsedMs }, text };
}

/** The first request is reported apart, because Torc's first search digests the memtables. */
export function latencyResult([firstMs = 0, ...timesMs]: readonly number[]): Result {
  const [medianMs, p99Ms, samples] = [percentile(timesMs, 0.5), percentile(timesMs, 0.99), timesMs.length];
  const text = `median ${medianMs.toFixed(2)} ms, p99 ${p99Ms.toFixed(2)} ms of ${samples}; first ${firstMs.toFixed(0)} ms`;
  return { figures: { medianMs, p99Ms, firstMs, samples }, text };
}
