/**
 * Decides where a disk operation runs: inline on the event loop while the disk is fast, and on the thread pool while it
 * is slow.
 *
 * Only inline operations are timed, because the thread pool adds unrelated queueing delays. To notice when a slow disk
 * has recovered, an occasional operation still runs inline, as a probe. Probes become more frequent as long as they are
 * fast. After a long streak of fast probes, the earlier slow measurements are discarded.
 *
 * The disk's speed is judged by the 90th percentile of latency. The 99th percentile is misleading on a busy machine:
 * there, 1 % of operations are preempted for several ms, but the thread pool would be even slower. The limit on the
 * 99th percentile is therefore set only to catch real stalls of the event loop.
 */
import { RecentP99Latency } from './recent-p99.ts';

const WINDOW = 256;
const UPDATE_EVERY = 32;
const PROBE_EVERY = 64;
/**
 * Number of consecutive fast probes after which the probe frequency doubles. A probe is an operation that runs on the
 * event loop although the disk is considered slow, in order to measure the disk's speed. The doubling stops when every
 * operation is a probe.
 */
const FAST_PROBES_PER_STEP = 4;
const STEPS = Math.log2(PROBE_EVERY);
/**
 * Number of consecutive fast probes after which a slow disk is considered fast again. A probe is an operation that is
 * timed to measure the disk's speed. A disk on which only 1 % of operations are slow often achieves a streak of this
 * length, whereas a disk with more slow operations rarely does.
 */
const FAST_IN_A_ROW = 128;

/** The disk counts as fast while its latency percentiles are below these limits. */
export interface FastDiskLatencyLimits {
  readonly p90: number;
  readonly p99: number;
}

export class InlineIoPolicy {
  readonly #recent = new RecentP99Latency({ window: WINDOW, updateEvery: UPDATE_EVERY });
  readonly #fast: FastDiskLatencyLimits;
  /**
   * While the disk is slow, an occasional operation runs on the event loop as a probe of its speed. `#sinceProbe`
   * counts the operations since the last probe, and `#fastInARow` counts consecutive fast probes.
   */
  #sinceProbe = 0;
  #fastInARow = 0;
  #isFast = true;

  constructor(fast: FastDiskLatencyLimits) {
    this.#fast = fast;
  }

  get p99Ms(): number {
    return this.#recent.ms;
  }

  /**
   * Whether the next disk operation should run on the event loop instead of the thread pool. Read this property exactly
   * once per operation.
   */
  get isInline(): boolean {
    if (this.#isFast) return true;
    this.#sinceProbe += 1;
    const steps = Math.min(Math.floor(this.#fastInARow / FAST_PROBES_PER_STEP), STEPS);
    if (this.#sinceProbe < PROBE_EVERY >> steps) return false;
    this.#sinceProbe = 0;
    return true;
  }

  /** Records the duration of an inline operation. */
  observe(durationMs: number): void {
    if (this.#recent.observe(durationMs)) {
      this.#isFast = this.#recent.isBelow(0.9, this.#fast.p90) && this.#recent.isBelow(0.99, this.#fast.p99);
    }
    if (this.#isFast) return;
    this.#fastInARow = durationMs < this.#fast.p90 ? this.#fastInARow + 1 : 0;
    if (this.#fastInARow < FAST_IN_A_ROW) return;
    this.#fastInARow = 0;
    this.#isFast = true;
    this.#recent.reset();
  }
}
