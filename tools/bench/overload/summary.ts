/** Combines the per-second statistics of the overload benchmark into a summary of a longer period. */
import type { PerSecondStats } from './open-loop.ts';

/** The results of a period of load. Rates are per second. */
export interface Summary {
  readonly offered: number;
  readonly goodput: number;
  readonly refused: number;
  /** The number of failed commands in the whole period, not per second. */
  readonly failed: number;
  readonly okP99Ms: number;
  readonly refusedP50Ms: number;
  readonly refusedP99Ms: number;
}

export function summaryOf(tallies: readonly PerSecondStats[], deadlineMs: number): Summary {
  const ok = added(tallies.map(({ okByMs }) => okByMs));
  const refused = added(tallies.map(({ refusedByMs }) => refusedByMs));
  return {
    offered: sum(tallies.map(({ offered }) => offered)) / tallies.length,
    goodput: sum(ok.slice(0, deadlineMs + 1)) / tallies.length,
    refused: sum(refused) / tallies.length,
    failed: sum(tallies.map(({ failed }) => failed)),
    okP99Ms: quantileMs(ok, 0.99),
    refusedP50Ms: quantileMs(refused, 0.5),
    refusedP99Ms: quantileMs(refused, 0.99),
  };
}

/**
 * The ring counts as recovered after this many consecutive seconds without rejections and with 99% of replies in time.
 */
const CALM_SECONDS = 3;

/** Returns the number of seconds until the ring recovered, or undefined if it did not. */
export function secondsToRecover(seconds: readonly Summary[]): number | undefined {
  const areCalm = seconds.map(({ goodput, offered, refused }) => refused === 0 && goodput >= 0.99 * offered);
  const first = areCalm.findIndex(
    (_, at) => areCalm.slice(at, at + CALM_SECONDS).filter(Boolean).length === CALM_SECONDS,
  );
  return first < 0 ? undefined : first;
}

function added(counts: readonly Uint32Array[]): number[] {
  return Array.from(counts[0] ?? [], (_, ms) => sum(counts.map((byMs) => byMs[ms] as number)));
}

function quantileMs(byMs: readonly number[], quantile: number): number {
  let left = sum(byMs) * quantile;
  return byMs.findIndex((count) => {
    left -= count;
    return left <= 0;
  });
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((all, one) => all + one, 0);
}
