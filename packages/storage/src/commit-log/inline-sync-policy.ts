/**
 * Measures sync latency and decides whether the next sync runs inline or on the thread pool. An inline sync blocks the
 * event loop, but avoids a round trip to another thread, which takes longer than the sync when all cores are busy.
 */
import { DurationHistogram } from '@torc/base/duration-histogram';
import { type FastDiskLatencyLimits, InlineIoPolicy } from '../inline-io-policy.ts';

export interface InlineSyncLimits {
  /**
   * Limits for the 90th and 99th percentile of the measured log sync latency. Syncs run on the main thread while both
   * percentiles are within their limits.
   */
  readonly fastMs: FastDiskLatencyLimits;
  /**
   * Maximum size of a batch that is synced on the main thread. Larger batches use the thread pool, because clients that
   * send this much usually have more requests that can be processed during the sync.
   */
  readonly maxInlineBytes: number;
  /**
   * A batch that reaches this size is committed before the event-loop turn ends, so that its sync overlaps with the
   * rest of the turn's work.
   */
  readonly earlyBytes: number;
}

/**
 * The default limits that decide whether a log sync may run on the main thread. An event-loop turn should take at most
 * 20 ms, and other work may take up to 16 ms of that. This leaves 4 ms as the limit for the 99th percentile of sync
 * latency.
 */
const DEFAULT_SYNC_LIMITS: InlineSyncLimits = {
  fastMs: { p90: 1, p99: 4 },
  maxInlineBytes: 16 * 1024,
  earlyBytes: 32 * 1024,
};

/**
 * The limits for running log syncs on the main thread of a cluster node. In a cluster, each log batch also costs
 * network messages and a sync on every follower, so fewer and larger batches are better. These limits are therefore
 * higher than the defaults: while a sync blocks the main thread, commands and peer messages accumulate and form a
 * larger batch. The cost is that a read may wait a few ms for a sync.
 */
export const CLUSTER_INLINE_SYNC_LIMITS: InlineSyncLimits = {
  fastMs: { p90: 5, p99: 12 },
  maxInlineBytes: 768 * 1024,
  earlyBytes: 512 * 1024,
};

export class InlineSyncPolicy {
  /**
   * Durations in µs of the log syncs that committed a batch of writes. Syncs made while switching to a new log segment
   * are excluded.
   */
  readonly syncs: DurationHistogram = new DurationHistogram();
  #limits = DEFAULT_SYNC_LIMITS;
  #policy = new InlineIoPolicy(DEFAULT_SYNC_LIMITS.fastMs);

  get limits(): InlineSyncLimits {
    return this.#limits;
  }

  set limits(limits: InlineSyncLimits) {
    this.#limits = limits;
    this.#policy = new InlineIoPolicy(limits.fastMs);
  }

  /** Whether the next sync should run on the main thread instead of the thread pool. Read it exactly once per sync. */
  get isInline(): boolean {
    return this.#policy.isInline;
  }

  observe(durationMs: number, isInline: boolean): void {
    this.syncs.observe(durationMs * 1000);
    if (isInline) this.#policy.observe(durationMs);
  }
}
