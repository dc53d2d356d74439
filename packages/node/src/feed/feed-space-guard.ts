/**
 * Keeps the change feeds from filling this node's disk. Waiting for a full disk is too late on a ring: a follower
 * spends its reserve on the leader's further writes, and then has no room for the deletes that would free it.
 *
 * While the disk is nearly full, and the feeds on it are larger than its free space, the node has the leaders delete
 * the older half, by time, of the largest feed.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { runInBackground } from '@torc/storage/background-errors';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';

const CHECK_INTERVAL_MS = 2000;

/**
 * A disk is nearly full if its free space is less than `tableShare` of the size of all tables, or less than `times` the
 * size of a memtable or of the reserve file.
 */
const NEARLY_FULL = { tableShare: 1 / 8, times: 4 };

/** Requests one trimming round with the retention `keepSeconds`. Failures are not reported: the next check retries. */
export type ShortenFeed = (db: number, keepSeconds: number) => void;

interface StoredFeed {
  readonly db: number;
  readonly sizeBytes: number;
  /** The times of the first and the last entry. */
  readonly oldestMs: number;
  readonly newestMs: number;
}

export class FeedSpaceGuard {
  shorten: ShortenFeed;
  /** Whether the last check has asked for a feed to be shortened. */
  isShortening = false;
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  #timer: Timer | undefined;
  #check: Promise<void> | undefined;
  #isClosed = false;

  constructor(deps: FeedDeps, logs: FeedLogs, shorten: ShortenFeed) {
    this.#deps = deps;
    this.#logs = logs;
    this.shorten = shorten;
  }

  begin(): void {
    const { clock } = this.#deps.ports;
    if (this.#isClosed) return;
    this.#timer = clock.setTimer(CHECK_INTERVAL_MS, () => {
      this.#check = runInBackground(
        clock,
        this.#runCheck().finally(() => this.begin()),
      );
    });
  }

  /** Resolves when the current check has stopped reading tables. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#check;
  }

  async #runCheck(): Promise<void> {
    try {
      const feed = await this.#feedToShorten();
      this.isShortening = feed !== undefined;
      if (feed === undefined || this.#isClosed) return;
      const { db, oldestMs, newestMs } = feed;
      // This node's clock may be behind those of the leaders.
      const nowMs = Math.max(this.#deps.clock.wallMs(), newestMs);
      this.shorten(db, Math.max(1, Math.floor((nowMs - (oldestMs + newestMs) / 2) / 1000)));
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
    }
  }

  /** Returns `undefined` if the disk is already full, because this node may then be unable to apply the deletes. */
  async #feedToShorten(): Promise<StoredFeed | undefined> {
    const { buckets, engine } = this.#deps;
    const { reserve, tables, versionSet } = engine.parts;
    const databases = buckets.filter(({ db }) => this.#logs.exist(db));
    if (databases.length === 0 || engine.isFull) return undefined;
    const freeBytes = tables.disk.freeBytes();
    const leastBytes = NEARLY_FULL.times * Math.max(tables.options.memtableBytes, reserve.wantedBytes);
    if (freeBytes >= Math.max(NEARLY_FULL.tableShare * versionSet.liveBytes, leastBytes)) return undefined;
    const feeds: StoredFeed[] = [];
    for (const { db } of databases) feeds.push(await this.#measure(db));
    const feedBytes = feeds.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return feedBytes > freeBytes ? feeds.sort((a, b) => b.sizeBytes - a.sizeBytes)[0] : undefined;
  }

  /** Counts the logs whose head is readable, whoever leads them. */
  async #measure(db: number): Promise<StoredFeed> {
    const feed = { db, sizeBytes: 0, oldestMs: Infinity, newestMs: 0 };
    for (let group = 0; group < SLOT_GROUP_COUNT && !this.#isClosed; group += 1) {
      try {
        const head = await this.#logs.loadHead({ db, group });
        if (head === undefined || head.sizeBytes === 0) continue;
        const last = await this.#logs.loadSummary({ db, group }, head.last);
        feed.sizeBytes += head.sizeBytes;
        feed.oldestMs = Math.min(feed.oldestMs, head.oldestMs);
        feed.newestMs = Math.max(feed.newestMs, typeof last === 'object' ? last.timeMs : head.oldestMs);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
      }
    }
    return feed;
  }
}
