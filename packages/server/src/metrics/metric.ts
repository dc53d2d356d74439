/**
 * What a metric is: a name, what it tells, and where its figure stands. Nothing is counted for metrics alone on a hot path: each
 * reads, when somebody asks, what INFO and TORC.STATUS read too.
 */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { Observation } from './observation.ts';

export type Labels = Readonly<Record<string, string>>;

/** One line of a metric: its labels, and its value in the unit that the name ends with. */
export type Sample = readonly [labels: Labels, value: number];

interface Described {
  readonly name: `torc_${string}`;
  /** For people: what it is, and what to make of it. */
  readonly help: string;
  readonly labels?: readonly string[];
}

/** A counter only rises, but for a restart (and `CONFIG RESETSTAT`, where the help says so). */
export interface NumberMetric extends Described {
  readonly type: 'gauge' | 'counter';
  read(now: Observation): number | readonly Sample[];
}

export interface DurationMetric extends Described {
  readonly type: 'histogram';
  read(now: Observation): readonly (readonly [labels: Labels, durations: DurationHistogram])[];
}

export type Metric = NumberMetric | DurationMetric;

/**
 * Counts by name, with those that were never counted as 0. Prometheus sees no rise in a series that begins above 0, so without them the
 * first error of each kind would set off no alert.
 */
export function withZeros<Name extends string>(
  names: readonly Name[],
  counts: ReadonlyMap<Name, number>,
): readonly (readonly [name: Name, count: number])[] {
  return [...new Map([...names.map((name) => [name, 0] as const), ...counts])];
}
