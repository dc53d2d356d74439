/**
 * Keeps the change feeds from filling this node's disk (`docs/internals/change-feed.md#disk-space`).
 *
 * While the disk is nearly full, and the feeds take more of it than is free, the node has the leaders delete the oldest
 * entries of the largest feed, and then compacts.
 *
 * 1. Space that a flush or a compaction can free counts as free, and so do deleted entries that still take space.
 * 2. A request names a time, so repeating it, or a request from another node, deletes nothing more.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { runInBackground } from '@torc/storage/background-errors';
import { minGarbageBytesToReclaim } from '@torc/storage/background/space-budget';
import { maxRangeBytes } from '@torc/storage/compaction/range-size';
import { feedBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import { RESERVE_MARGIN } from '@torc/storage/maintenance/full-disk';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';
import type { LogHead, LogId } from './feed-records.ts';

const CHECK_INTERVAL_MS = 2000;

/** The pause after a round doubles up to `maxMs`. It ends early if the free space falls to `freeShare` of its size. */
const BACKOFF = { maxMs: 60_000, freeShare: 7 / 8 };

/**
 * A disk is nearly full if its free space is less than `tableShare` of the size of all tables, or less than `times` the
 * size of a memtable or of the reserve file.
 */
const NEARLY_FULL = { tableShare: 1 / 8, times: 4 };

/** A cut overshoots its threshold by this factor, because each one costs a compaction. */
const MARGIN = 1.25;

/** The number of entries from which the time of a cut is estimated. */
const SAMPLES = 2048;
const READS_PER_SLICE = 32;

/** How long a cut counts as recent. */
const REPORT_MS = 600_000;

/** Asks the leaders to delete the entries from before a time. Failures are not reported. */
export type CutFeed = (db: number, beforeMs: number) => void;

/** The field names are public. */
export interface FeedCut {
  readonly db: number;
  /** The latest cut has deleted the entries from before this time. */
  readonly beforeMs: number;
  /** The uncompressed size of all cuts since the node started. */
  readonly totalBytes: number;
}

interface StoredFeed {
  readonly db: number;
  readonly heads: readonly (LogId & LogHead)[];
  /** Uncompressed. */
  readonly sizeBytes: number;
}

export class FeedSpaceGuard {
  cut: CutFeed;
  /** By database, the cuts that this node has asked for. */
  readonly cuts: Map<number, FeedCut & { readonly askedMs: number }> = new Map();
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  #timer: Timer | undefined;
  #reading: Promise<unknown> | undefined;
  #reads = 0;
  #isClosed = false;
  #freeBytes = 0;
  /** The disk space that cuts should have freed, less what has become free since. A checkpoint may keep it. */
  #unfreedBytes = 0;
  #backoff: { pauseMs: number; untilMs: number; freeBytes: number; isFull: boolean } | undefined;

  constructor(deps: FeedDeps, logs: FeedLogs, cut: CutFeed) {
    this.#deps = deps;
    this.#logs = logs;
    this.cut = cut;
  }

  get recentCuts(): FeedCut[] {
    const sinceMs = this.#deps.ports.clock.monotonicMs() - REPORT_MS;
    return [...this.cuts.values()].flatMap(({ askedMs, ...cut }) => (askedMs > sinceMs ? [cut] : []));
  }

  begin(): void {
    void runInBackground(this.#deps.ports.clock, this.#run());
  }

  /** Resolves when the guard has stopped reading tables. The engine ends a running compaction. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await Promise.allSettled([this.#reading]);
  }

  async #run(): Promise<void> {
    for (;;) {
      await this.#sleep();
      try {
        await this.#check();
      } catch (error) {
        if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
      }
    }
  }

  /** Never resolves once the guard is closed. */
  #sleep(): Promise<void> {
    return new Promise((resolve) => {
      if (!this.#isClosed) this.#timer = this.#deps.ports.clock.setTimer(CHECK_INTERVAL_MS, resolve);
    });
  }

  async #check(): Promise<void> {
    const { buckets, engine, ports } = this.#deps;
    const databases = buckets.map(({ db }) => db).filter((db) => this.#logs.exist(db));
    if (databases.length === 0) return;
    const { isFull } = engine;
    const freeBytes = this.#measureFreeBytes();
    const atMostBytes = databases.reduce((sum, db) => sum + this.#diskBytesOf({ db, sizeBytes: Infinity }), 0);
    if (this.#excessBytes(atMostBytes, freeBytes) === 0) {
      [this.#backoff, this.#unfreedBytes] = [undefined, 0];
      return;
    }
    const last = this.#backoff;
    const isSame = last?.isFull === isFull && freeBytes >= BACKOFF.freeShare * last.freeBytes;
    if (isSame && ports.clock.monotonicMs() < last.untilMs) return;
    const pauseMs = isSame ? Math.min(2 * last.pauseMs, BACKOFF.maxMs) : CHECK_INTERVAL_MS;
    // Writes are refused, so do not wait for ever for space that was only estimated.
    if (isFull && pauseMs === BACKOFF.maxMs) this.#unfreedBytes = 0;
    try {
      await this.#round(databases);
    } finally {
      this.#backoff = { pauseMs, untilMs: ports.clock.monotonicMs() + pauseMs, freeBytes, isFull };
    }
  }

  async #round(databases: readonly number[]): Promise<void> {
    const { reclaimer } = this.#deps.engine;
    const feeds: StoredFeed[] = [];
    for (const db of databases) feeds.push(await this.#read(() => this.#loadFeed(db)));
    const feedBytes = (): number => feeds.reduce((sum, feed) => sum + this.#diskBytesOf(feed), 0);
    if (this.#excessBytes(feedBytes(), this.#measureFreeBytes()) === 0) return;
    let garbageBytes = await reclaimer.flushAndMeasure();
    const freeBytes = this.#measureFreeBytes();
    if (this.#excessBytes(feedBytes(), freeBytes) === 0) return;
    const excessBytes = this.#excessBytes(feedBytes(), freeBytes + Math.max(garbageBytes, this.#unfreedBytes));
    if (excessBytes > 0) {
      const largest = feeds.reduce((a, b) => (this.#diskBytesOf(b) > this.#diskBytesOf(a) ? b : a));
      const cutBytes = await this.#shorten(largest, Math.min(1, excessBytes / this.#diskBytesOf(largest)));
      // The sample can miss a small part of large tables.
      garbageBytes = Math.max(cutBytes, await reclaimer.flushAndMeasure());
    }
    await reclaimer.compactUrgently(garbageBytes);
  }

  /** Returns the disk space that the feeds must give up. */
  #excessBytes(feedBytes: number, freeBytes: number): number {
    const { engine } = this.#deps;
    const { reserve, tables, versionSet } = engine.parts;
    const minBytes = minGarbageBytesToReclaim(tables.options);
    if (feedBytes < minBytes) return 0;
    const missingBytes = engine.isFull ? RESERVE_MARGIN * reserve.wantedBytes - freeBytes : 0;
    if (missingBytes > 0 && missingBytes <= feedBytes) return Math.max(MARGIN * missingBytes, minBytes);
    const leastBytes = NEARLY_FULL.times * Math.max(tables.options.memtableBytes, reserve.wantedBytes);
    const wantedBytes = Math.max(NEARLY_FULL.tableShare * versionSet.liveBytes, leastBytes);
    if (freeBytes >= wantedBytes || feedBytes <= freeBytes) return 0;
    const untilSmallerBytes = (MARGIN * feedBytes - freeBytes) / (1 + MARGIN);
    return Math.min(feedBytes / 2, Math.max(minBytes, Math.min(MARGIN * wantedBytes - freeBytes, untilSmallerBytes)));
  }

  #measureFreeBytes(): number {
    const freeBytes = this.#deps.engine.parts.tables.disk.freeBytes();
    if (freeBytes > this.#freeBytes) this.#unfreedBytes = Math.max(0, this.#unfreedBytes - freeBytes + this.#freeBytes);
    return (this.#freeBytes = freeBytes);
  }

  /** An upper bound, which is close after a flush. */
  #diskBytesOf({ db, sizeBytes }: Pick<StoredFeed, 'db' | 'sizeBytes'>): number {
    const { memtables, versionSet } = this.#deps.engine.parts;
    const tableBytes = maxRangeBytes(versionSet.current.runs, keyRangeOfBucket(feedBucketOf(db)));
    return Math.min(sizeBytes, tableBytes + memtables.usedBytes);
  }

  /** Deletes the oldest `share` of a feed, and waits while the deletes arrive. Resolves to their disk space. */
  async #shorten(feed: StoredFeed, share: number): Promise<number> {
    const { db } = feed;
    const diskBytes = share * this.#diskBytesOf(feed);
    const beforeMs = await this.#read(() => this.#timeThatLeaves(feed, (1 - share) * feed.sizeBytes));
    if (beforeMs === undefined) return 0;
    const earlier = this.cuts.get(db);
    if (beforeMs !== earlier?.beforeMs) {
      const totalBytes = (earlier?.totalBytes ?? 0) + Math.round(share * feed.sizeBytes);
      this.cuts.set(db, { db, beforeMs, totalBytes, askedMs: this.#deps.ports.clock.monotonicMs() });
    }
    for (let [trimmed, idleChecks] = [0, 0]; idleChecks < 2;) {
      this.cut(db, beforeMs);
      await this.#sleep();
      const { heads } = await this.#read(() => this.#loadFeed(db));
      const older = heads.filter(({ oldestMs }) => oldestMs < beforeMs);
      if (older.length === 0) {
        this.#unfreedBytes += diskBytes;
        return diskBytes;
      }
      const sum = older.reduce((all, head) => all + head.trimmed, 0);
      [trimmed, idleChecks] = [sum, sum === trimmed ? idleChecks + 1 : 0];
    }
    return 0;
  }

  /** Estimates the time from which the entries of `feed` have `keptBytes`, unless those before it are already gone. */
  async #timeThatLeaves({ heads, sizeBytes }: StoredFeed, keptBytes: number): Promise<number | undefined> {
    const samples: { timeMs: number; sizeBytes: number }[] = [];
    for (const head of heads) {
      const stride = Math.ceil((head.last - head.trimmed) / Math.ceil((SAMPLES * head.sizeBytes) / sizeBytes));
      const entries = [];
      for (let number = head.last; number > head.trimmed; number -= stride) {
        await this.#pace();
        const entry = await this.#logs.loadSummary(head, number);
        // Another node's cut may have deleted an entry meanwhile.
        entries.push(
          typeof entry === 'object' ? entry : { timeMs: 0, sizeBytes: head.sizeBytes / (head.last - head.trimmed) },
        );
      }
      const scale = head.sizeBytes / entries.reduce((sum, entry) => sum + entry.sizeBytes, 0);
      for (const entry of entries) samples.push({ timeMs: entry.timeMs, sizeBytes: entry.sizeBytes * scale });
    }
    let newerBytes = 0;
    const newestToCut = samples
      .sort((a, b) => b.timeMs - a.timeMs)
      .find((one) => (newerBytes += one.sizeBytes) > keptBytes);
    return newestToCut === undefined || newestToCut.timeMs === 0 ? undefined : newestToCut.timeMs + 1;
  }

  /** Has the logs with entries whose head is readable, whoever leads them. */
  async #loadFeed(db: number): Promise<StoredFeed> {
    const heads: (LogId & LogHead)[] = [];
    for (let group = 0; group < SLOT_GROUP_COUNT; group += 1) {
      await this.#pace();
      try {
        const head = await this.#logs.loadHead({ db, group });
        if (head !== undefined && head.sizeBytes > 0) heads.push({ db, group, ...head });
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
      }
    }
    return { db, heads, sizeBytes: heads.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) };
  }

  #read<T>(work: () => Promise<T>): Promise<T> {
    return (this.#reading = work());
  }

  /** Call before each read. The work is too urgent for the pacer, so it only yields. */
  async #pace(): Promise<void> {
    if ((this.#reads += 1) % READS_PER_SLICE === 0) await this.#deps.engine.pause();
    if (this.#isClosed) throw new Refusal('stopped', 'the node is stopping');
  }
}
