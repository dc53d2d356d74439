/**
 * The page that Prometheus reads. prom-client writes the format; its own classes would count a second time what is counted
 * already, so here each metric only has the shape of one, and answers with what stands at the moment of the scrape.
 */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import { Counter, Gauge, Histogram, Registry } from 'prom-client';
import { METRICS } from './metric-table.ts';
import type { Labels, Metric, Sample } from './metric.ts';
import { observe, type Observation, type Observed } from './observation.ts';
import { RING_METRICS } from './ring-metrics.ts';

/**
 * Bounds that are shown, as powers of two of microseconds: every fourth part, from 16 µs to 17 s. All 31 of each command would
 * make a page of thousands of lines, and tell no more.
 */
const SHOWN_BOUNDS = [4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24];

interface Line {
  readonly metricName?: string;
  readonly labels: Labels;
  readonly value: number;
}

export class MetricsPage {
  readonly #observed: Observed;
  readonly #registry = new Registry();
  #now: Observation | undefined;

  constructor(observed: Observed) {
    this.#observed = observed;
    for (const [, metrics] of METRICS) {
      for (const metric of metrics) {
        if (observed.ring === undefined && RING_METRICS.includes(metric)) continue;
        this.#registry.registerMetric(new ReadMetric(metric, () => linesOf(metric, this.#now as Observation)));
      }
    }
  }

  get contentType(): string {
    return this.#registry.contentType;
  }

  /** The figures of this moment. One at a time. */
  async text(): Promise<string> {
    this.#now = observe(this.#observed);
    return this.#registry.metrics();
  }
}

/** Looks like a gauge to the registry, which asks it for lines of whatever type. */
class ReadMetric extends Gauge {
  readonly #shape: Counter | Gauge | Histogram;
  readonly #read: () => Line[];

  constructor({ name, type, help, labels = [] }: Metric, read: () => Line[]) {
    const shape = { name, help, labelNames: labels, registers: [] };
    super(shape);
    if (type === 'histogram') this.#shape = new Histogram(shape);
    else this.#shape = type === 'counter' ? new Counter(shape) : new Gauge(shape);
    this.#read = read;
  }

  override async get(): ReturnType<Gauge['get']> {
    return { ...(await this.#shape.get()), values: this.#read() };
  }
}

function linesOf(metric: Metric, now: Observation): Line[] {
  if (metric.type === 'histogram') {
    return metric.read(now).flatMap(([labels, durations]) => bucketLines(metric.name, labels, durations));
  }
  const read = metric.read(now);
  const samples: readonly Sample[] = typeof read === 'number' ? [[{}, read]] : read;
  return samples.map(([labels, value]) => ({ labels, value }));
}

/** What took at most so long, for each bound that is shown, and all of it. */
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
