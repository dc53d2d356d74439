/** The statistics of `torc bench`: latency histograms, misses, failures and incorrect replies. */
import { build, type Histogram } from 'hdr-histogram-js';

const LONGEST_MICROS = 600_000_000;
const DIGITS = 3;
const MAX_EXAMPLES = 5;
const MICROS_BITS = 32;

export const PERCENTILES = [50, 90, 99, 99.9, 99.99] as const;

export class LatencyHistogram {
  readonly #histogram: Histogram = build({
    lowestDiscernibleValue: 1,
    highestTrackableValue: LONGEST_MICROS,
    numberOfSignificantValueDigits: DIGITS,
  });
  /** A coarse histogram: entry n counts latencies from 2^(n-1) up to, but excluding, 2^n microseconds. */
  readonly log2Buckets: Uint32Array = new Uint32Array(MICROS_BITS);

  add(ms: number): void {
    const micros = Math.max(1, Math.min(LONGEST_MICROS, Math.round(ms * 1000)));
    this.#histogram.recordValue(micros);
    const bits = MICROS_BITS - Math.clz32(micros);
    this.log2Buckets[bits] = (this.log2Buckets[bits] ?? 0) + 1;
  }

  get count(): number {
    return this.#histogram.totalCount;
  }

  get meanMs(): number {
    return this.#histogram.mean / 1000;
  }

  get maxMs(): number {
    return this.#histogram.maxValue / 1000;
  }

  percentileMs(percentile: number): number {
    return this.#histogram.getValueAtPercentile(percentile) / 1000;
  }
}

export class BenchStatistics {
  readonly reads: LatencyHistogram = new LatencyHistogram();
  readonly writes: LatencyHistogram = new LatencyHistogram();
  readonly all: LatencyHistogram = new LatencyHistogram();
  /** Reads of keys that have no value. */
  missed = 0;
  /** Failed attempts that were retried. */
  retries = 0;
  /** Failed requests by error code: their count, and the first error message. */
  readonly failed: Map<string, { count: number; readonly first: string }> = new Map();
  /** The number of reads checked by `--verify`: those that returned a value or should have returned one. */
  checked = 0;
  wrong = 0;
  readonly wrongExamples: string[] = [];

  recordLatency(kind: 'reads' | 'writes', ms: number): void {
    this[kind].add(ms);
    this.all.add(ms);
  }

  recordFailure(code: string, message: string): void {
    const known = this.failed.get(code);
    if (known === undefined) this.failed.set(code, { count: 1, first: message });
    else known.count += 1;
  }

  recordIncorrect(what: string): void {
    this.wrong += 1;
    if (this.wrongExamples.length < MAX_EXAMPLES) this.wrongExamples.push(what);
  }

  get failures(): number {
    return [...this.failed.values()].reduce((sum, { count }) => sum + count, 0);
  }
}
