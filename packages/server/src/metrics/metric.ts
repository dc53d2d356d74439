/**
 * A metric: its name, its help text, and the source of its value. Nothing is counted for metrics alone on a hot path:
 * each reads, when somebody asks, what INFO and TORC.STATUS read too.
 */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { Observation } from './observation.ts';

export type Labels = Readonly<Record<string, string>>;

/** One line of a metric: its labels, and its value in the unit that the name ends with. */
export type Sample = readonly [labels: Labels, value: number];

type Reading<From> =
  | { readonly read: (from: From) => number | readonly Sample[] }
  | { readonly durations: (from: From) => readonly (readonly [Labels, DurationHistogram])[] };

/** `help` says what the figure is, and what to make of it. */
type MetricRow<From> = Reading<From> & { readonly help: string; readonly labels?: readonly string[] };

export type Metric<From = Observation> = MetricRow<From> & {
  readonly name: string;
  readonly type: 'gauge' | 'counter' | 'histogram';
};

/** As is the convention of Prometheus, a name that ends with `_total` is a counter's. */
export function metricsOf<From>(rows: Readonly<Record<`torc_${string}`, MetricRow<From>>>): readonly Metric<From>[] {
  return Object.entries(rows).map(([name, row]) => {
    const type = name.endsWith('_total') ? 'counter' : 'gauge';
    return { ...row, name, type: 'durations' in row ? 'histogram' : type };
  });
}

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
