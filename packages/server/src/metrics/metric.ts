/**
 * A metric definition: name, help text and the source of its value. Metrics add no counters to hot paths. At scrape
 * time they read the same statistics as INFO and TORC.STATUS.
 */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { MetricsSnapshot } from './metrics-snapshot.ts';

export type Labels = Readonly<Record<string, string>>;

/**
 * One sample of a Prometheus metric: its labels and its value. The unit of the value is the suffix of the metric's
 * name, such as `_bytes`.
 */
export type Sample = readonly [labels: Labels, value: number];

/** The samples of a metric that has one label, by the value of that label. `undefined` omits a sample. */
type ValuesByLabel = Readonly<Record<string, number | undefined>>;

type Reading<From> =
  | { readonly read: (from: From) => number | ValuesByLabel | readonly Sample[] }
  | { readonly durations: (from: From) => readonly (readonly [Labels, DurationHistogram])[] };

/**
 * The definition of a metric, except for its name and type. `help` is the Prometheus help text, and `labels` lists the
 * label names.
 */
type MetricRow<From> = Reading<From> & { readonly help: string; readonly labels?: readonly string[] };

export type Metric<From = MetricsSnapshot> = MetricRow<From> & {
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
};

/**
 * Converts a table of metric definitions into a list, and derives each metric's type. A metric with `durations` is a
 * histogram. Otherwise it is a counter if its name ends with `_total`, following the Prometheus convention, and a gauge
 * if not.
 */
export function defineMetrics<From>(
  rows: Readonly<Record<`torc_${string}`, MetricRow<From>>>,
): readonly Metric<From>[] {
  return Object.entries(rows).map(([name, row]) => {
    const type = name.endsWith('_total') ? 'counter' : 'gauge';
    return { ...row, name, type: 'durations' in row ? 'histogram' : type };
  });
}

/**
 * Returns the counts with 0 added for missing names. Prometheus detects no increase in a series whose first sample is
 * above 0, so otherwise the first error of each kind would trigger no alert.
 */
export function fillMissingCountsWithZero<Name extends string>(
  names: readonly Name[],
  counts: ReadonlyMap<Name, number>,
): readonly (readonly [name: Name, count: number])[] {
  return [...new Map([...names.map((name) => [name, 0] as const), ...counts])];
}
