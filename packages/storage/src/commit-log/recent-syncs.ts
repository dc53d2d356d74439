/**
 * Summarizes the latest log syncs for operators. The summary is computed on request and limited by age, because a slow
 * disk completes few syncs: a figure that waited for a number of them would be stale when it matters most.
 */

/** The summary covers at most this many syncs. Two slow ones among them raise the 99th percentile. */
const WINDOW = 128;
const MAX_AGE_MS = 60_000;

/** The alert TorcSyncSlow has the same threshold. */
const SLOW_MS = 100;
/** Slow syncs are reported once they add up to this, so that the occasional delays of a busy machine are not. */
const SLOW_TOTAL_MS = 1500;

/** The slowness is severe while `count` of the `latest` syncs took at least `ms`. */
const SEVERE = { count: 3, latest: 8, ms: 500 };

export interface SlowSyncs {
  readonly count: number;
  readonly medianMs: number;
  readonly isSevere: boolean;
}

export interface SyncSummary {
  /** The 99th percentile, or `pendingSyncMs` if that is higher. 0 without a recent sync. */
  readonly syncP99Ms: number;
  /** The age of the unfinished sync or segment rollover, or 0. */
  readonly pendingSyncMs: number;
  /** Absent if the disk is healthy. */
  readonly slowSyncs?: SlowSyncs;
}

export interface MeasuredSync {
  readonly ms: number;
  /** The bytes that the log had written since the sync before it. */
  readonly bytes: number;
  /** Whether this or a slower sync ran on the event loop, so that a busy loop cannot explain `ms`. */
  readonly isConfirmed: boolean;
  /** Whether a flush or compaction is writing to the disk. */
  readonly isDiskBusy: boolean;
}

export class RecentSyncs {
  readonly #durationsMs = new Float64Array(WINDOW);
  readonly #endsMs = new Float64Array(WINDOW).fill(Number.NEGATIVE_INFINITY);
  #next = 0;
  #fastest: Pick<MeasuredSync, 'bytes' | 'ms'> | undefined;
  #hadInlineSync = false;
  #syncedBytes = 0;

  /** `writtenBytes` is the log's total. */
  observe(durationMs: number, nowMs: number, writtenBytes = 0, isInline = false): void {
    if (this.#fastest === undefined || durationMs < this.#fastest.ms)
      this.#fastest = { ms: durationMs, bytes: writtenBytes - this.#syncedBytes };
    this.#hadInlineSync ||= isInline;
    this.#syncedBytes = writtenBytes;
    this.#durationsMs[this.#next] = durationMs;
    this.#endsMs[this.#next] = nowMs;
    this.#next = (this.#next + 1) % WINDOW;
  }

  /** Returns the fastest sync since the last call. If none has ended, a long unfinished one stands in for it. */
  takeFastest(pendingSyncMs: number, writtenBytes: number): Omit<MeasuredSync, 'isDiskBusy'> | undefined {
    const fastest = this.#fastest && { ...this.#fastest, isConfirmed: this.#hadInlineSync };
    this.#fastest = undefined;
    this.#hadInlineSync = false;
    if (fastest !== undefined || pendingSyncMs < SEVERE.ms) return fastest;
    return { ms: pendingSyncMs, bytes: writtenBytes - this.#syncedBytes, isConfirmed: false };
  }

  summary(nowMs: number, pendingSyncMs: number): SyncSummary {
    const oldestFirst = Array.from({ length: WINDOW }, (_, at) => (this.#next + at) % WINDOW)
      .filter((at) => nowMs - (this.#endsMs[at] as number) < MAX_AGE_MS)
      .map((at) => this.#durationsMs[at] as number);
    const syncP99Ms = Math.max(quantileOf(oldestFirst, 0.99), pendingSyncMs);
    const slowSyncs = slowSyncsAmong(oldestFirst);
    return { syncP99Ms, pendingSyncMs, ...(slowSyncs && { slowSyncs }) };
  }
}

function slowSyncsAmong(durationsMs: readonly number[]): SlowSyncs | undefined {
  const slowMs = durationsMs.filter((ms) => ms >= SLOW_MS);
  if (slowMs.length === 0) return undefined;
  const isSevere = durationsMs.slice(-SEVERE.latest).filter((ms) => ms >= SEVERE.ms).length >= SEVERE.count;
  // The slowest is left out, because a pause of the whole process also looks like one slow sync.
  const totalMs = slowMs.reduce((sum, ms) => sum + ms) - Math.max(...slowMs);
  // A node with few writes never reaches the total.
  const areAllSlow = durationsMs.every((ms) => ms >= SEVERE.ms);
  if (!isSevere && !areAllSlow && totalMs < SLOW_TOTAL_MS) return undefined;
  return { count: slowMs.length, medianMs: quantileOf(slowMs, 0.5), isSevere };
}

function quantileOf(values: readonly number[], quantile: number): number {
  return values.toSorted((a, b) => a - b)[Math.floor(values.length * quantile)] ?? 0;
}
