/** The change feeds of a node's databases, for the positions that it leads (`docs/internals/change-feed.md`). */
import { Refusal } from '@torc/base/errors';
import { SLOT_GROUP_BITS } from '@torc/base/position';
import { FORMAT_VERSION_WITH_FEEDS } from '@torc/storage/commit-log/frame';
import { POSITIONS_PER_SLOT_GROUP, type SlotGroupRange } from '@torc/storage/flush-marks/mark';
import type { FeedEdit, FeedQuery, FeedShare } from '@torc/wire/peer/feed-messages';
import type { RingPositionRange } from '@torc/wire/peer/listing-messages';
import type { FeedDeps } from './feed-deps.ts';
import { FeedLogs } from './feed-logs.ts';
import { FeedReader } from './feed-reader.ts';
import { EMPTY_LOG, type LogId } from './feed-records.ts';
import { FeedSpaceGuard } from './feed-space-guard.ts';
import { FeedTail, type ReadTail } from './feed-tail.ts';
import { type FeedStatus, feedStatusOf } from './feed-totals.ts';
import { FeedTrimmer } from './feed-trimmer.ts';
import { FeedWriter } from './feed-writer.ts';
import { unrenewedLoss, noteRenewedFeeds } from './lost-writes.ts';
import { ReaderLag } from './reader-lag.ts';

const ALL_POSITIONS = [{ from: 0, to: 0xffffffff }];
const LAST_GROUP = (1 << SLOT_GROUP_BITS) - 1;

export class ChangeFeeds {
  readonly writer: FeedWriter;
  readonly spaceGuard: FeedSpaceGuard;
  readonly #deps: FeedDeps;
  readonly #logs: FeedLogs;
  readonly #trimmer: FeedTrimmer;
  readonly #tails = new Map<number, FeedTail>();
  readonly #lags = new Map<number, ReaderLag>();

  constructor(deps: FeedDeps) {
    this.#deps = deps;
    this.#logs = new FeedLogs(deps.engine);
    this.writer = new FeedWriter(deps, this.#logs);
    this.#trimmer = new FeedTrimmer(deps, this.#logs, this.writer);
    this.spaceGuard = new FeedSpaceGuard(deps, this.#logs, (db, beforeMs) => this.#trimmer.cut(db, beforeMs));
  }

  /** Whether this node stores records of any feed. */
  get any(): boolean {
    return this.#deps.buckets.some(({ db }) => this.#logs.exist(db));
  }

  /** Whether this node stores records of the database's feed. */
  has(db: number): boolean {
    return this.#logs.exist(db);
  }

  /** The id of the log for a position, if it is running. Each start of a feed gives its logs new ids. */
  runningLogIdAt(db: number, position: number): number | undefined {
    if (!this.#logs.exist(db)) return undefined;
    const head = this.#logs.head({ db, group: Math.floor(position / POSITIONS_PER_SLOT_GROUP) });
    return head !== undefined && head.keepSeconds > 0 ? head.id : undefined;
  }

  /** By database, the totals of the logs that this node leads. They may be half a minute old. */
  ledLogs(): Map<number, FeedStatus> {
    const nowMs = this.#deps.clock.wallMs();
    return new Map(
      [...this.#trimmer.totals].map(([db, totals]) => [db, feedStatusOf(totals, nowMs, this.lagSeconds(db))]),
    );
  }

  /** See `ReaderLag`. */
  lagSeconds(db: number): number {
    return this.#lags.get(db)?.seconds(this.#deps.ports.clock.monotonicMs()) ?? 0;
  }

  begin(): void {
    this.#deps.engine.format.whenAtLeast(FORMAT_VERSION_WITH_FEEDS, () => {
      this.#trimmer.begin();
      this.spaceGuard.begin();
    });
  }

  async close(): Promise<void> {
    await Promise.all([this.#trimmer.close(), this.spaceGuard.close()]);
  }

  /** Edits the heads of a partition, within one of its log entries. Throws a `Refusal` before the first write. */
  edit({ db, first, last }: SlotGroupRange, edit: FeedEdit): void {
    const { clock, engine, ports } = this.#deps;
    if (edit.action === 'shorten')
      return this.#trimmer.cut(db, edit.beforeMs ?? clock.wallMs() - edit.keepSeconds * 1000);
    if (edit.action === 'start') engine.admit(false);
    else if (!this.#logs.exist(db)) return;
    // One new id is enough to invalidate the cursors.
    const isOneLog = edit.action === 'renew' || ports.probe.planted('feed-heads-only-for-partitions');
    for (let group = first; group <= (isOneLog ? first : last); group += 1) this.#editHead({ db, group }, edit);
    if (edit.action === 'renew') ports.probe.reached('feed: renewed');
    this.#trimmer.hasten();
    this.#deps.waiters.noteFeed(db);
  }

  /** Do not keep the result unless it has a reader. */
  tailOf(db: number): FeedTail | undefined {
    return this.#tails.get(db);
  }

  /** The caller must add a reader at once. */
  openTail(db: number, read: ReadTail): FeedTail {
    return this.#tails.getOrInsertComputed(db, () => new FeedTail(this.#deps, db, read, () => this.#tails.delete(db)));
  }

  /** See `FeedReader`. */
  read(db: number, positions: readonly RingPositionRange[], query: FeedQuery): Promise<FeedShare> {
    return this.#read(this.#logs, db, positions, query);
  }

  async #read(
    logs: FeedLogs,
    db: number,
    positions: readonly RingPositionRange[],
    query: FeedQuery,
  ): Promise<FeedShare> {
    const { clock, ports } = this.#deps;
    const reader = new FeedReader(this.#deps, logs, query);
    const share = await reader.read(db, positions);
    if (reader.oldestMs === Infinity) return share;
    const lag = this.#lags.getOrInsertComputed(db, () => new ReaderLag());
    lag.note(ports.clock.monotonicMs(), clock.wallMs() - reader.oldestMs, share.isCurrent);
    return share;
  }

  /** For a standalone node. Resolves when the edit is durable. */
  async editAll(db: number, edit: FeedEdit): Promise<void> {
    const { engine } = this.#deps;
    const { publishedRecords, refusedBatches } = engine;
    this.#logs.pendingBatch = 0;
    this.edit({ db, first: 0, last: LAST_GROUP }, edit);
    const batch = engine.publishedRecords > publishedRecords ? engine.openBatch : this.#logs.pendingBatch;
    if (!(await this.#isDurable(batch, refusedBatches))) throw new Refusal('disk-full', engine.fullDiskMessage());
  }

  /** For a standalone node. The result has only durable records. */
  async readAll(db: number, query: FeedQuery): Promise<FeedShare> {
    const { engine, ports } = this.#deps;
    const loss = unrenewedLoss(engine);
    if (loss > 0 && this.#logs.exist(db)) await this.#renewAll(loss);
    for (;;) {
      const { refusedBatches } = engine;
      const logs = new FeedLogs(engine);
      const share = await this.#read(logs, db, ALL_POSITIONS, query);
      if (ports.probe.planted('feed-read-before-commit')) return share;
      if (await this.#isDurable(logs.pendingBatch, refusedBatches)) return share;
    }
  }

  /** A reader may have fetched a value that is now lost, and no entry would name its key again. */
  async #renewAll(loss: number): Promise<void> {
    const { buckets, engine } = this.#deps;
    await Promise.all(buckets.map(({ db }) => this.editAll(db, { action: 'renew', keepSeconds: 0 })));
    noteRenewedFeeds(engine, loss);
  }

  async #isDurable(batch: number, refusedBatches: number): Promise<boolean> {
    const { engine } = this.#deps;
    if (engine.refusedBatches !== refusedBatches) return false;
    return batch <= engine.durableBatch || engine.whenDurable(batch);
  }

  #editHead(log: LogId, { action, keepSeconds }: FeedEdit): void {
    const head = this.writer.headToChange(log);
    const isRunning = head !== undefined && head.keepSeconds > 0;
    const id = isRunning && action !== 'renew' ? head.id : this.#deps.random.uint32();
    if (action === 'start' && head?.keepSeconds !== keepSeconds)
      this.#logs.putHead(log, { ...(head ?? EMPTY_LOG), id, keepSeconds }, head === undefined);
    else if (!isRunning || action === 'start') return;
    else if (action === 'renew') this.#logs.putHead(log, { ...head, id });
    else if (head.trimmed < head.last) this.#logs.putHead(log, { ...head, keepSeconds: 0 });
    else this.#logs.removeHead(log);
  }
}
