/**
 * The storage of the replication protocol. It keeps this node's replicas and their persisted replication state as
 * records in the storage engine.
 *
 * The caller must:
 * - make the engine keep its whole commit log (`keptLog`) until this object is constructed and takes over log
 *   retention;
 * - call `begin` before each command that runs on this node, and `written` after it;
 * - call `tick` on each timer tick of the protocol;
 * - call `refused` after the engine has rolled a log batch back, and then reload each partition's state with `found`.
 */
import { DiskError, Refusal } from '@torc/base/errors';
import type { History } from '@torc/cluster/replication/backlog';
import {
  type ChangeRange,
  type Changes,
  changesIn,
  type Copies,
  type GatherSource,
  type KeyPage,
  type Keys,
  type KeySet,
  type Page,
  type Range,
  rangeOf,
} from '@torc/cluster/replication/changes';
import { type Entries, partitionAt, unpack } from '@torc/cluster/replication/codec/entries';
import type { StoredPartition } from '@torc/cluster/leadership';
import type { PartitionMark, QuietSpan, StreamMark } from '@torc/cluster/replication/marks';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import type { Position } from '@torc/cluster/replication/position';
import { EMPTY_COPY } from '@torc/cluster/replication/replica';
import { copyKeys } from '@torc/storage/commit-log/entry';
import { bucketAt, type EngineKey, isPageBucket } from '@torc/storage/key';
import type { NodeParts } from '../node-parts.ts';
import { RecordPutter } from '../store/record-putter.ts';
import { Bookmarks } from './copies/bookmarks.ts';
import { keyList, keysIn } from './copies/change-list.ts';
import { DroppedPartitions } from './copies/dropped-partitions.ts';
import { Gatherer } from './copies/gatherer.ts';
import { HintRecords } from './copies/hint-records.ts';
import { EngineKeySet } from './copies/key-set.ts';
import { Loads } from './copies/loads.ts';
import { readHistories } from './copies/log-history.ts';
import { readQuiet, writeQuiet } from './copies/mark-codec.ts';
import { MarkRecords, commitOpenBatch, unlessDamaged } from './copies/mark-records.ts';
import { Marks } from './copies/marks.ts';
import { PartitionRecords } from './copies/partition-records.ts';
import { ReceivedPatches } from './copies/received-patches.ts';
import { TailArchive, LogTail } from './copies/tail-archive.ts';
import { Tails } from './copies/tail-keys.ts';
import type { Partitions } from './partitions.ts';

/**
 * Maximum delay before an idle leader saves its commit position to disk. A busy leader saves the position with its next
 * write.
 */
const IDLE_COMMIT_MS = 1000;

export class EngineCopies implements Copies {
  readonly copyKeys: Copies['copyKeys'] = copyKeys;
  /**
   * Called after a write from another node has been merged into a local record. `number` identifies the replication
   * append that sends the merged record to followers. Reads of the record must wait until that append is committed.
   */
  onMerged: (number: number) => void = () => {};
  /**
   * Partitions whose changes could not be applied, because a block is damaged or a patch did not find its base. The
   * caller discards those replicas.
   */
  readonly spoiled: number[] = [];
  /** Whether the persisted replication state could not be read because of a damaged block. */
  areMarksLost = false;
  readonly #parts: NodeParts;
  readonly #partitions: () => Partitions;
  readonly #putter: RecordPutter;
  readonly #patches: ReceivedPatches;
  readonly #records: PartitionRecords;
  readonly #gatherer: Gatherer;
  readonly #quiet: MarkRecords;
  readonly #bookmarks: Bookmarks;
  readonly #dropped: DroppedPartitions;
  #marks: Marks;
  #hints: HintRecords;
  #archive: TailArchive;
  #lastNeededBatch = 0;
  /** The number of log batches that the engine had rolled back when the replication state was last read from disk. */
  #refusedBatches = 0;
  /** The uncommitted changes recovered from the commit log. They are read on the first call of `found`. */
  #tail: LogTail | undefined;
  #histories: ReadonlyMap<number, History> | undefined;
  #commitDueMs = 0;

  constructor(parts: NodeParts, partitions: () => Partitions) {
    const { engine, ports } = parts;
    this.#parts = parts;
    this.#partitions = partitions;
    this.#putter = new RecordPutter(engine);
    this.#patches = new ReceivedPatches(engine, this.#putter, ports.probe);
    this.#records = new PartitionRecords(engine, this.#putter, this.#patches, new Loads(ports.clock));
    this.#gatherer = new Gatherer(parts, this.#putter, this.#records);
    this.#quiet = new MarkRecords(engine, this.#putter);
    this.#bookmarks = new Bookmarks(parts, new MarkRecords(engine, this.#putter));
    parts.recordStore.running.onCut = () => this.#marks.writes();
    this.#dropped = new DroppedPartitions(engine, ports.clock, {
      isDropped: (partition) => this.#marks.isDropped(partition),
      isGone: (partition) => this.#marks.forget(partition),
    });
    [this.#marks, this.#hints, this.#archive] = this.#read();
    this.#dropAll();
    if (ports.probe.planted('leader-log-not-kept')) return;
    engine.keptLog.keepFrom(
      () => this.#neededBatch(),
      (segment) => {
        if (!this.#isAheadOfDisk) this.#archive.add(segment, this.#tails());
      },
    );
  }

  get hints(): readonly Hint[] {
    return this.#hints.all();
  }

  get hinted(): HintRecords {
    return this.#hints;
  }

  get batch(): number {
    return this.#parts.engine.openBatch;
  }

  begin(sentStamp = 0): void {
    this.#marks.writes();
    this.#parts.recordStore.running.begin(sentStamp);
  }

  /**
   * Returns the client records written since `begin` was called, if any. Records of internal databases are excluded.
   */
  written(): ChangeRange | undefined {
    const changes = this.#parts.recordStore.running.end();
    if (changes === undefined) this.#marks.wroteNothing();
    return changes;
  }

  /**
   * Whether the partition may have records from a release that predates leader-based replication: its stored state is
   * `old` or missing.
   */
  isOld(partition: number): boolean {
    return (this.#marks.found(partition)?.copy.state ?? 'old') === 'old';
  }

  /** The partition's stored replication state, or `undefined` if there is none. */
  found(partition: number): StoredPartition | undefined {
    const mark = this.#marks.found(partition);
    if (mark === undefined) return undefined;
    this.#tail ??= this.#readTail();
    const backlog = this.#tail.of(partition, mark.copy.at);
    if (backlog === undefined) return { mark: { ...mark, copy: EMPTY_COPY }, backlog: [] };
    this.#histories ??= readHistories(this.#parts, this.#partitions());
    return { mark, backlog, quiet: this.#quietSpanOf(partition), history: this.#histories.get(partition) };
  }

  /**
   * Periodically writes the partitions' replication positions to the commit log, and saves the commit position of an
   * idle leader. With these on disk, recovery from a crash needs no Merkle tree comparison.
   */
  tick(protocol: { readonly lastChanges: ReadonlyMap<number, Position> }, nowMs: number): void {
    this.#histories = undefined;
    this.#gatherer.prune();
    if (this.#parts.engine.isFull || this.#isAheadOfDisk) return;
    if (this.#bookmarks.isDue(nowMs)) this.#bookmarks.write(this.#partitions(), protocol.lastChanges, nowMs);
    if (nowMs < this.#commitDueMs) return;
    this.#commitDueMs = nowMs + IDLE_COMMIT_MS;
    this.#marks.writeOwnCommit();
  }

  /** Reloads the replication state from disk after the engine has rolled a log batch back. */
  refused(): void {
    [this.#marks, this.#hints, this.#archive] = this.#read();
    this.#forgetLog();
  }

  /**
   * Call after the partitions have been split. Replaces each parent partition's stored replication state with state for
   * its children. The change is written in the current log batch.
   */
  onSplit(): void {
    this.#marks.split();
    this.#forgetLog();
    this.onRangesChanged();
  }

  /**
   * Call after keys were assigned to other partitions. Pending deletions of dropped partitions then use the new key
   * ranges. The old ranges may include keys of a partition that this node keeps.
   */
  onRangesChanged(): void {
    this.#dropped.clear();
    this.#dropAll();
  }

  /** Writes and syncs the open log batch before returning. Returns false if the disk refused it. */
  commit(): boolean {
    return commitOpenBatch(this.#parts.engine);
  }

  /**
   * Called at shutdown. For each partition, stores the range of replication positions within which its data did not
   * change. After the restart, replicas whose positions lie in that range are known to have the same data. Without
   * these ranges, a cluster whose nodes were all stopped would have to compare its replicas by Merkle tree before it
   * could serve.
   */
  noteStop(spans: ReadonlyMap<number, QuietSpan>): void {
    try {
      this.#marks.writeCommits();
      for (const [partition, span] of spans) this.#quiet.put(this.#quietKey(partition), (to) => writeQuiet(to, span));
    } catch (error) {
      // Ignore a failed write, because a disk failure may be the reason why the node is stopping.
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    }
  }

  rewriteMarks(): void {
    this.#marks.rewrite();
    this.#archive.rewrite();
    for (const hint of this.hints) this.keepHint(hint);
  }

  put(partition: number, changes: Changes, at: Position): void {
    this.#marks.puts(partition, at);
    const isApplied = this.#records.put(changes);
    if (this.#patches.unfit.splice(0).length > 0 || !isApplied) this.spoiled.push(partition);
  }

  putAll(entries: Entries): void {
    this.#marks.putsEntries();
    if (!this.#records.put(entries.changes, true))
      this.spoiled.push(...unpack(entries).map(({ partition }) => partition));
    const { unfit } = this.#patches;
    if (unfit.length > 0) this.spoiled.push(...new Set(unfit.splice(0).map((offset) => partitionAt(entries, offset))));
  }

  withoutPatches(changes: ChangeRange): ChangeRange {
    return rangeOf(this.#records.withoutPatches(changesIn(changes)));
  }

  eachKey(lists: readonly Keys[]): Keys[] {
    return keysIn(lists).map((key) => keyList([key]));
  }

  keysOf(lists: readonly Keys[]): Keys {
    return keyList(keysIn(lists));
  }

  keySet(): KeySet {
    return new EngineKeySet(this.#parts.engine.parts.manifest.contents);
  }

  pageOfKeys(partition: number, keys: Keys): KeyPage | undefined {
    const partitions = this.#partitions();
    return this.#records.pageOfKeys(partition, keys, (start) => partitions.ofKey(keys, start) === partition);
  }

  valuesOf(partition: number, keys: readonly Keys[]): Changes | undefined {
    const partitions = this.#partitions();
    const own = keysIn(keys).filter((key) => partitions.ofKey(key, 0) === partition);
    return this.#records.valuesOf(partition, own);
  }

  page(partition: number, from: Uint8Array | undefined, within?: readonly Range[]): Page | undefined {
    const partitions = this.#partitions();
    // `within` may predate a change of a database's layout. The follower deletes every record that a page's ranges
    // cover and the page lacks, so the page must not cover a database that has left this partition.
    const ranges = within?.filter((range) => partitions.spans(partition, bucketAt(range.from, 0)));
    return this.#records.page(partition, ranges ?? partitions.rangesOf(partition), from);
  }

  /** Whether this node has stored replication state for the partition, even if its replica is incomplete. */
  holds(partition: number): boolean {
    return this.#marks.holds(partition);
  }

  /** Whether the partition was dropped and its records are still being deleted. */
  isDropping(partition: number): boolean {
    return this.#dropped.has(partition);
  }

  drop(partition: number): void {
    this.#marks.drop(partition);
    this.#dropped.add(partition, this.#partitions().rangesOf(partition));
  }

  markPartition(partition: number, mark: PartitionMark): void {
    this.#marks.markPartition(partition, mark);
    this.#bookmarks.onMark(partition, mark.copy.state, mark.copy.stream);
  }

  markStream(mark: StreamMark): void {
    this.#marks.markStream(mark);
  }

  keepHint(hint: Hint): void {
    this.#hints.keep(hint);
  }

  forgetHint(name: RequestId): void {
    this.#hints.forget(name);
  }

  hasPages(partition: number): boolean {
    const partitions = this.#partitions();
    const isUsed = (bucket: number): boolean => isPageBucket(bucket) && this.#parts.engine.valueCount(bucket) > 0;
    return partitions.buckets.some((bucket) => isUsed(bucket) && partitions.spans(partition, bucket));
  }

  gather(source: GatherSource, page: Page, changed: (changes: Changes) => number): boolean {
    this.#marks.writes();
    return this.#gatherer.gather(source, page, (changes) => this.onMerged(changed(changes)));
  }

  merge(_partition: number, changes: Changes, number = 0, horizon = 0): Changes | 'had' | 'loading' {
    this.#marks.writes();
    const merged = this.#records.merge(changes, this.#parts.recordStore, horizon);
    if (typeof merged !== 'string') this.onMerged(number);
    return merged;
  }

  /**
   * Discards what this object has cached about the commit log: the recently changed keys that were read from it at
   * startup, and the set of partitions whose replication positions it records.
   */
  #forgetLog(): void {
    this.#tail = undefined;
    this.#histories = undefined;
    this.#bookmarks.reset();
  }

  #quietKey(partition: number): EngineKey {
    return this.#quiet.quietKey(this.#partitions().nameOf(partition));
  }

  #quietSpanOf(partition: number): QuietSpan | undefined {
    const value = unlessDamaged(() => this.#quiet.get(this.#quietKey(partition)));
    return value && readQuiet(value);
  }

  #tails(): Tails {
    return new Tails(this.#partitions(), this.#marks.tails());
  }

  #readTail(): LogTail {
    // A bug that simulations can inject to test their checkers: it treats uncommitted changes as committed.
    const isForgotten = this.#parts.ports.probe.planted('leader-tail-forgotten');
    const tails = isForgotten ? new Tails(this.#partitions(), new Map()) : this.#tails();
    const omitsPages = this.#parts.ports.probe.planted('join-omits-tail-pages');
    const withoutPages = (keys: Keys): Keys => keyList(keysIn([keys]).filter((key) => !isPageBucket(bucketAt(key, 0))));
    return new LogTail(this.#archive, tails, (keys) => this.#records.valuesNow(omitsPages ? withoutPages(keys) : keys));
  }

  /**
   * Returns the first commit log batch that must be kept. Called at each memtable flush. As a side effect, it prunes
   * the archive that lists the keys of uncommitted changes from removed log segments.
   */
  #neededBatch(): number {
    if (!this.#isAheadOfDisk) this.#lastNeededBatch = this.#marks.neededBatch();
    // Check `#isAheadOfDisk` again, because `neededBatch` writes replication state, and a full disk may have rolled
    // that write back.
    if (!this.#isAheadOfDisk && !this.#archive.isEmpty) this.#archive.prune(this.#tails());
    return Math.max(this.#lastNeededBatch, this.#archive.endBatch);
  }

  /**
   * Whether the replication state in memory describes changes that are not on disk. True from the rollback of a log
   * batch until `refused` is called.
   */
  get #isAheadOfDisk(): boolean {
    return this.#parts.engine.refusedBatches > this.#refusedBatches;
  }

  #dropAll(): void {
    const partitions = this.#partitions();
    for (const name of this.#marks.dropped) {
      const partition = partitions.numberOf(name);
      if (partition !== undefined) this.#dropped.add(partition, partitions.rangesOf(partition));
    }
  }

  #read(): [Marks, HintRecords, TailArchive] {
    const { engine, identity } = this.#parts;
    const records = new MarkRecords(engine, this.#putter);
    this.#refusedBatches = engine.refusedBatches;
    const loaded = unlessDamaged(() => records.load());
    const found = loaded ?? [];
    this.areMarksLost = loaded === undefined;
    const marks = new Marks({ engine, records, partitions: this.#partitions, node: identity.actor }, found);
    return [marks, new HintRecords(records, this.#partitions, found), new TailArchive(engine, records, found)];
  }
}
