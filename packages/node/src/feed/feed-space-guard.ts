/**
 * Keeps the change feeds from filling this node's disk. Waiting for a full disk is too late on a ring: a follower
 * spends its reserve on the leader's further writes, and then has no room for the deletes that would free it.
 *
 * While the disk is nearly full, and the feeds on it are larger than its free space, the node has the leaders delete
 * the older half of each feed. A feed that is too small to matter keeps its retention.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import { runInBackground } from '@torc/storage/background-errors';
import type { FeedDeps } from './feed-deps.ts';
import type { FeedLogs } from './feed-logs.ts';
import { addHead, type FeedTotals, NO_FEED_TOTALS } from './feed-totals.ts';

const CHECK_INTERVAL_MS = 2000;

/** A disk is nearly full if its free space is below this share of the tables, or this many memtables or reserves. */
const NEARLY_FULL = { tableShare: 1 / 8, times: 4 };

/** Has all leaders of a database delete the entries that are older than `keepSeconds`, once. It may fail. */
export type ShortenFeed = (db: number, keepSeconds: number) => void;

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
      const feeds = await this.#oversizedFeeds();
      this.isShortening = feeds.size > 0;
      for (const [db, { oldestMs }] of feeds)
        this.shorten(db, Math.max(1, Math.floor((this.#deps.clock.wallMs() - oldestMs) / 2000)));
    } catch (error) {
      if (!(error instanceof Refusal || error instanceof DiskError)) throw error;
    }
  }

  /** A full node asks for nothing, because it may no longer receive the deletes. */
  async #oversizedFeeds(): Promise<Map<number, FeedTotals>> {
    const { buckets, engine } = this.#deps;
    const { reserve, tables, versionSet } = engine.parts;
    const databases = buckets.filter(({ db }) => this.#logs.exist(db));
    const feeds = new Map<number, FeedTotals>();
    if (databases.length === 0 || engine.isFull) return feeds;
    const freeBytes = tables.disk.freeBytes();
    const leastBytes = NEARLY_FULL.times * Math.max(tables.options.memtableBytes, reserve.wantedBytes);
    if (freeBytes >= Math.max(NEARLY_FULL.tableShare * versionSet.liveBytes, leastBytes)) return feeds;
    for (const { db } of databases) {
      const totals = await this.#storedTotals(db);
      if (totals.oldestMs > 0) feeds.set(db, totals);
    }
    const feedBytes = [...feeds.values()].reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return feedBytes > freeBytes && !this.#isClosed ? feeds : new Map();
  }

  /** Adds up the readable heads, whoever leads them. */
  async #storedTotals(db: number): Promise<FeedTotals> {
    let totals = NO_FEED_TOTALS;
    for (let group = 0; group < SLOT_GROUP_COUNT && !this.#isClosed; group += 1) {
      try {
        const head = await this.#logs.loadHead({ db, group });
        if (head !== undefined) totals = addHead(totals, head);
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
      }
    }
    return totals;
  }
}
