/**
 * Renders the Prometheus page. prom-client only formats the output: its metric classes would duplicate existing
 * counters, so each metric here is an adapter that returns the values at scrape time.
 */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { CROSS_SLOT_METRICS } from './cross-slot-metrics.ts';
import { ENGINE_METRICS } from './engine-metrics.ts';
import { EVENT_LOOP_METRICS } from './event-loop-metrics.ts';
import type { Labels, Metric } from './metric.ts';
import { takeMetricsSnapshot, type MetricSources } from './metrics-snapshot.ts';
import { BACKGROUND_PACING_METRICS } from './background-pacing-metrics.ts';
import { PROCESS_METRICS } from './process-metrics.ts';
import { PUBSUB_METRICS } from './pubsub-metrics.ts';
import { TRACKING_METRICS } from './tracking-metrics.ts';
import { RESP_METRICS } from './resp-metrics.ts';
import { RING_METRICS } from './ring-metrics.ts';

/**
 * The histogram bucket bounds that are exported to Prometheus. An entry n stands for 2^n microseconds, so the bounds
 * run from 16 µs to 17 s in steps of a factor of four. Exporting all 31 buckets for each command would add thousands of
 * lines and little information.
 */
const SHOWN_BOUNDS = [4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24];

interface Line {
  readonly metricName?: string;
  readonly labels: Labels;
  readonly value: number;
}

export const CONTENT_TYPE: string = Registry.PROMETHEUS_CONTENT_TYPE;

/** Renders the page with the current values. */
export async function renderMetricsPage(observed: MetricSources): Promise<string> {
  const now = takeMetricsSnapshot(observed);
  const registry = new Registry();
  const add = <From>(metrics: readonly Metric<From>[], from: From): void => {
    for (const metric of metrics) registry.registerMetric(new ReadMetric(metric, linesOf(metric, from)));
  };
  add([...PROCESS_METRICS, ...EVENT_LOOP_METRICS, ...RESP_METRICS, ...PUBSUB_METRICS, ...TRACKING_METRICS], now);
  add([...ENGINE_METRICS, ...BACKGROUND_PACING_METRICS], now);
  if (now.ring !== undefined) {
    add(RING_METRICS, now.ring);
    add(CROSS_SLOT_METRICS, now.ring.crossSlot);
  }
  return registry.metrics();
}

/**
 * Adapts precomputed samples to prom-client. It extends `Gauge` only so that it can be registered; the samples may be
 * of any metric type.
 */
class ReadMetric extends Gauge {
  readonly #shape: Counter | Gauge | Histogram;
  readonly #lines: Line[];

  constructor({ name, type, help, labels = [] }: Metric<never>, lines: Line[]) {
    const shape = { name, help, labelNames: labels, registers: [] };
    super(shape);
    if (type === 'histogram') this.#shape = new Histogram(shape);
    else this.#shape = type === 'counter' ? new Counter(shape) : new Gauge(shape);
    this.#lines = lines;
  }

  override async get(): ReturnType<Gauge['get']> {
    return { ...(await this.#shape.get()), values: this.#lines };
  }
}

function linesOf<From>(metric: Metric<From>, now: From): Line[] {
  if ('durations' in metric) {
    return metric.durations(now).flatMap(([labels, durations]) => bucketLines(metric.name, labels, durations));
  }
  const read = metric.read(now);
  if (typeof read === 'number') return [{ labels: {}, value: read }];
  if (Symbol.iterator in read) return read.map(([labels, value]) => ({ labels, value }));
  const [label = ''] = metric.labels ?? [];
  return Object.entries(read).flatMap(([of, value]) => (value === undefined ? [] : { labels: { [label]: of }, value }));
}

/** The cumulative buckets, the sum and the count of a histogram. */
function bucketLines(name: string, labels: Labels, { histogram, timeUs }: DurationHistogram): Line[] {
  const lines: Line[] = [];
  let count = 0;
  for (let i = 0; i < histogram.length; i += 1) {
    count += histogram[i] as number;
    if (!SHOWN_BOUNDS.includes(i)) continue;
    lines.push({ metricName: `${name}_bucket`, labels: { ...labels, le: String(2 ** i / 1e6) }, value: count });
  }
  lines.push(
    { metricName: `${name}_bucket`, labels: { ...labels, le: '+Inf' }, value: count },
    { metricName: `${name}_sum`, labels, value: timeUs / 1e6 },
    { metricName: `${name}_count`, labels, value: count },
  );
  return lines;
}
