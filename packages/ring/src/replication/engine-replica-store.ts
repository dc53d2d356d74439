/**
 * The storage of the replication protocol. It keeps this node's replicas and their persisted replication state as
 * records in the storage engine.
 *
 * The caller must:
 * - make the engine keep its whole commit log (`logRetention`) until this object is constructed and takes over log
 *   retention;
 * - call `begin` before each command that runs on this node, and `written` after it;
 * - call `tick` on each timer tick of the protocol;
 * - call `refused` after the engine has rolled a log batch back, and then reload each partition's state with `found`.
 */
import { assert } from '@torc/base/assert';
import { DiskError, Refusal } from '@torc/base/errors';
import type { ChangedKeyHistory } from '@torc/cluster/replication/backlog';
import {
  type RecordChangesByteRange,
  type EncodedRecordChanges,
  recordChangesInByteRange,
  type ReplicaStore,
  type ReplicaToMergeIntoLeader,
  type RecordPageForKeyList,
  type EncodedKeys,
  type KeySet,
  type RecordPageForKeyRange,
  type PartitionKeyRange,
  type TrailingEntrySource,
  byteRangeOfRecordChanges,
  type HintedVersions,
} from '@torc/cluster/replication/changes';
import { type PackedLogEntries, partitionOfEntryAt, unpackEntries } from '@torc/cluster/replication/codec/entries';
import type { PartitionStateAtStartup } from '@torc/cluster/leadership';
import type {
  PersistedPartitionState,
  LogRangeWithoutPartitionWrites,
  PersistedReplicationStreamState,
} from '@torc/cluster/replication/persisted-state';
import type { RequestId, Hint } from '@torc/cluster/replication/messages';
import type { LogPosition } from '@torc/cluster/replication/position';
import { EMPTY_REPLICA_STATE } from '@torc/cluster/replication/replica';
import { copyEntryHeadersAndKeys } from '@torc/storage/commit-log/entry';
import { readBucketFromKeyPrefix, type EngineKey, isCollectionPageBucket } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { noteLossInRestore } from '../membership/restore-record.ts';
import { LogPositionBookmarks } from './replica-store/bookmarks.ts';
import { encodeKeyList, decodeDistinctKeys } from './replica-store/change-list.ts';
import { DroppedPartitions } from './replica-store/dropped-partitions.ts';
import { ReplicaMerger } from './replica-store/replica-merger.ts';
import { isRankedBySending, HintRecords, keyTextOfHint, versionsOfHint } from './replica-store/hint-records.ts';
import { EngineKeySet } from './replica-store/key-set.ts';
import { BackgroundDiskReads } from './replica-store/background-disk-reads.ts';
import { readChangedKeyHistoriesFromLog } from './replica-store/log-history.ts';
import {
  readLogRangeWithoutPartitionWrites,
  writeLogRangeWithoutPartitionWrites,
} from './replica-store/state-codec.ts';
import {
  ReplicationStateRecords,
  syncPendingCommitLogBatch,
  readUnlessDamaged,
} from './replica-store/state-records.ts';
import { ReplicationState } from './replica-store/replication-state.ts';
import { PartitionRecordAccess } from './replica-store/partition-record-access.ts';
import { FollowerPatchApplier } from './replica-store/follower-patch-applier.ts';
import { UncommittedKeyArchive, RecoveredUncommittedChanges } from './replica-store/uncommitted-key-archive.ts';
import { UncommittedBatches } from './replica-store/uncommitted-keys.ts';
import { WitnessKeys } from './replica-store/witness-keys.ts';
import type { ReplicaMaintenance } from '@torc/cluster/replication/replica-maintenance';
import type { Partitions } from './partitions.ts';

type LocalParts = Pick<
  NodeParts,
  'engine' | 'evictor' | 'feeds' | 'identity' | 'keyLocks' | 'pacer' | 'ports' | 'recordStore' | 'stamps'
>;

/**
 * Maximum delay before an idle leader saves its commit position to disk. A busy leader saves the position with its next
 * write.
 */
const IDLE_COMMIT_MS = 1000;

/**
 * The same delay if the position commits a write. Only a write that is known to be committed can prove that a later
 * leader has lost it (`lost-writes/leader-history-check.ts`).
 */
const WRITE_COMMIT_MS = 50;

export class EngineReplicaStore implements ReplicaStore {
  readonly copyKeys: ReplicaStore['copyKeys'] = copyEntryHeadersAndKeys;
  /**
   * Called after a write from another node has been merged into a local record. `number` identifies the replication
   * append that sends the merged record to followers. Reads of the record must wait until that append is committed.
   */
  onMerged: (number: number) => void = () => {};
  /**
   * Partitions whose changes could not be applied, because a block is damaged or a patch did not find its base. The
   * caller discards those replicas.
   */
  readonly failedPartitions: number[] = [];
  /** Whether the persisted replication state could not be read because of a damaged block. */
  isStateLost = false;
  readonly trailing: TrailingEntrySource;
  readonly merger: ReplicaMerger;
  readonly witnesses: WitnessKeys;
  readonly dropped: DroppedPartitions;
  readonly #parts: LocalParts;
  readonly #partitions: () => Partitions;
  readonly #putter: LocalRecordOverwriter;
  readonly #patches: FollowerPatchApplier;
  readonly #records: PartitionRecordAccess;
  readonly #unchangedRanges: ReplicationStateRecords;
  readonly #bookmarks: LogPositionBookmarks;
  #state: ReplicationState;
  #hints: HintRecords;
  #archive: UncommittedKeyArchive;
  /** The incomplete replicas whose records are being deleted to free space. */
  readonly #clearing = new Set<number>();
  #lastNeededBatch = 0;
  /** The number of log batches that the engine had rolled back when the replication state was last read from disk. */
  #refusedBatches = 0;
  /** The uncommitted changes recovered from the commit log. They are read on the first call of `found`. */
  #tail: RecoveredUncommittedChanges | undefined;
  #histories: ReadonlyMap<number, ChangedKeyHistory> | undefined;
  #commitSavedMs: number = Number.NEGATIVE_INFINITY;
  /** The time of the previous tick, and `ReplicationState.savedCommit` after it. */
  readonly #lastTick = { atMs: Number.NEGATIVE_INFINITY, savedCommit: 0 };

  /** `onLoaded` is called when a read that had to wait for the disk can be repeated. */
  constructor(parts: LocalParts, partitions: () => Partitions, onLoaded: () => void = () => {}) {
    const { engine, ports } = parts;
    this.#parts = parts;
    this.trailing = parts.feeds.writer;
    this.#partitions = partitions;
    this.#putter = new LocalRecordOverwriter(engine);
    this.#patches = new FollowerPatchApplier(engine, this.#putter, ports.probe);
    this.#records = new PartitionRecordAccess(
      engine,
      this.#putter,
      this.#patches,
      new BackgroundDiskReads(ports.clock, onLoaded),
    );
    this.merger = new ReplicaMerger(parts, this.#putter, this.#records);
    this.#unchangedRanges = new ReplicationStateRecords(engine, this.#putter);
    this.witnesses = new WitnessKeys(this.#unchangedRanges, partitions);
    this.#bookmarks = new LogPositionBookmarks(parts, new ReplicationStateRecords(engine, this.#putter));
    parts.recordStore.running.onCut = () => this.#state.beforeLocalWrite();
    this.dropped = new DroppedPartitions(parts, {
      isDropped: (partition) =>
        this.#state.isDropped(partition) ||
        (this.#clearing.has(partition) && this.#state.found(partition)?.copy.state === 'behind'),
      expectsMore: () => partitions().hasDepartingReplicas(parts.identity.actor),
      onDeleted: (partition) => {
        this.#clearing.delete(partition);
        this.#state.forget(partition);
      },
    });
    [this.#state, this.#hints, this.#archive] = this.#read();
    this.#dropAll();
    if (ports.probe.planted('leader-log-not-kept')) return;
    engine.logRetention.retainFrom(
      () => this.#neededBatch(),
      (segment) => {
        if (!this.#isAheadOfDisk()) this.#archive.add(segment, this.#tails());
      },
    );
  }

  get hints(): readonly Hint[] {
    return this.#hints.all();
  }

  get hinted(): HintRecords {
    return this.#hints;
  }

  /** The highest tombstone horizon of the stored replicas. It is known before the protocol has loaded them. */
  get highestHorizon(): number {
    return this.#state.highestHorizon;
  }

  get batch(): number {
    return this.#parts.engine.openBatch;
  }

  get isMidCommand(): boolean {
    return this.#parts.recordStore.running.isActive;
  }

  begin(sentStamp = 0, age: number = sentStamp): void {
    this.#state.beforeLocalWrite();
    this.#parts.recordStore.running.begin(sentStamp, age);
  }

  /**
   * Returns the client records written since `begin` was called, if any. Records of internal databases are excluded.
   */
  written(): RecordChangesByteRange | undefined {
    const changes = this.#parts.recordStore.running.end();
    if (changes === undefined) this.#state.wroteNothing();
    return changes;
  }

  /**
   * Whether the partition may have records from a release that predates leader-based replication: its stored state is
   * `old` or missing.
   */
  isOld(partition: number): boolean {
    return (this.#state.found(partition)?.copy.state ?? 'old') === 'old';
  }

  /** The partition's stored replication state, or `undefined` if there is none. */
  found(partition: number): PartitionStateAtStartup | undefined {
    const mark = this.#state.found(partition);
    if (mark === undefined) return undefined;
    this.#tail ??= this.#readTail();
    const backlog = this.#tail.of(partition, mark.copy.at);
    if (backlog === undefined) return { mark: { ...mark, copy: EMPTY_REPLICA_STATE }, backlog: [] };
    this.#histories ??= readChangedKeyHistoriesFromLog(this.#parts, this.#partitions());
    return { mark, backlog, quiet: this.#unchangedRangeOf(partition), history: this.#histories.get(partition) };
  }

  /**
   * Periodically writes the partitions' replication positions to the commit log, and saves the commit position of an
   * idle leader. With these on disk, recovery from a crash needs no Merkle tree comparison.
   */
  tick(protocol: Pick<ReplicaMaintenance, 'lastChanges' | 'newestKeys'>, nowMs: number): void {
    this.#histories = undefined;
    this.merger.prune();
    if (this.#isAheadOfDisk()) return;
    this.#hints.tick(nowMs);
    if (this.#parts.engine.isFull) return;
    if (this.#bookmarks.isDue(nowMs)) {
      if (!this.#bookmarks.hasLogGrown) this.witnesses.write(protocol.newestKeys);
      assert(!this.isMidCommand, 'a bookmark is written between commands');
      this.#bookmarks.write(this.#partitions(), protocol.lastChanges, nowMs);
    }
    this.#saveCommitIfDue(nowMs);
  }

  /** Saving the commit position costs a sync, so it is left to the leader's writes for as long as they continue. */
  #saveCommitIfDue(nowMs: number): void {
    const state = this.#state;
    const last = this.#lastTick;
    if (state.savedCommit !== last.savedCommit) this.#commitSavedMs = last.atMs;
    if (nowMs - this.#commitSavedMs >= (state.hasUnsavedCommit ? WRITE_COMMIT_MS : IDLE_COMMIT_MS)) {
      this.#commitSavedMs = nowMs;
      state.writeOwnCommit();
    }
    last.atMs = nowMs;
    last.savedCommit = state.savedCommit;
  }

  /** Reloads the replication state from disk after the engine has rolled a log batch back. */
  refused(): void {
    [this.#state, this.#hints, this.#archive] = this.#read();
    this.#forgetLog();
  }

  /**
   * Call after the partitions have been split. Replaces each parent partition's stored replication state with state for
   * its children. The change is written in the current log batch.
   */
  onSplit(): void {
    assert(!this.isMidCommand, 'partitions are split between commands');
    this.#state.split();
    this.#forgetLog();
    this.onRangesChanged();
  }

  /**
   * Call after keys were assigned to other partitions. Pending deletions of dropped partitions then use the new key
   * ranges. The old ranges may include keys of a partition that this node keeps.
   */
  onRangesChanged(): void {
    this.dropped.clear();
    this.#clearing.clear();
    this.#dropAll();
  }

  /** Writes and syncs the open log batch before returning. Returns false if the disk refused it. */
  commit(): boolean {
    return syncPendingCommitLogBatch(this.#parts.engine);
  }

  /**
   * Called at shutdown. For each partition, stores the range of replication positions within which its data did not
   * change. After the restart, replicas whose positions lie in that range are known to have the same data. Without
   * these ranges, a cluster whose nodes were all stopped would have to compare its replicas by Merkle tree before it
   * could serve.
   */
  noteStop({ quietSpans, newestKeys }: Pick<ReplicaMaintenance, 'quietSpans' | 'newestKeys'>): void {
    try {
      this.eraseForgottenHints();
      this.#state.writeCommits();
      this.witnesses.write(newestKeys);
      for (const [partition, span] of quietSpans)
        this.#unchangedRanges.put(this.#unchangedRangeKey(partition), (to) =>
          writeLogRangeWithoutPartitionWrites(to, span),
        );
    } catch (error) {
      // Ignore a failed write, because a disk failure may be the reason why the node is stopping.
      if (!(error instanceof DiskError || error instanceof Refusal)) throw error;
    }
  }

  rewriteState(): void {
    this.#state.rewrite();
    this.#archive.rewrite();
    this.eraseForgottenHints();
    for (const hint of this.hints) this.keepHint(hint);
  }

  put(partition: number, changes: EncodedRecordChanges, at: LogPosition): void {
    assert(!this.isMidCommand, 'a catch-up is applied between commands');
    this.#state.beforeCatchUp(partition, at);
    const isApplied = this.#records.put(changes);
    if (this.#patches.failedOffsets.splice(0).length > 0 || !isApplied) this.failedPartitions.push(partition);
  }

  putAll(entries: PackedLogEntries): void {
    assert(!this.isMidCommand, "a leader's entries are applied between commands");
    this.#state.beforeAppend();
    if (!this.#records.put(entries.changes, true))
      this.failedPartitions.push(...unpackEntries(entries).map(({ partition }) => partition));
    const { failedOffsets } = this.#patches;
    if (failedOffsets.length > 0)
      this.failedPartitions.push(
        ...new Set(failedOffsets.splice(0).map((offset) => partitionOfEntryAt(entries, offset))),
      );
  }

  resetPatchBases(): void {
    this.#records.patchExpander.reset();
  }

  expandPatches(changes: RecordChangesByteRange): RecordChangesByteRange {
    return byteRangeOfRecordChanges(this.#records.patchExpander.expand(recordChangesInByteRange(changes)));
  }

  eachKey(lists: readonly EncodedKeys[]): EncodedKeys[] {
    return decodeDistinctKeys(lists).map((key) => encodeKeyList([key]));
  }

  keysOf(lists: readonly EncodedKeys[]): EncodedKeys {
    return encodeKeyList(decodeDistinctKeys(lists));
  }

  keySet(): KeySet {
    return new EngineKeySet(this.#parts.engine.parts.manifest.contents);
  }

  pageOfKeys(partition: number, keys: EncodedKeys): RecordPageForKeyList | undefined {
    assert(!this.isMidCommand, 'a piece has no change that is not in a log entry yet');
    const partitions = this.#partitions();
    return this.#records.pageOfKeys(partition, keys, (start) => partitions.ofKey(keys, start) === partition);
  }

  valuesOf(partition: number, keys: readonly EncodedKeys[]): EncodedRecordChanges | undefined {
    assert(!this.isMidCommand, 'a catch-up has no change that is not in a log entry yet');
    const partitions = this.#partitions();
    const own = decodeDistinctKeys(keys).filter((key) => partitions.ofKey(key, 0) === partition);
    return this.#records.valuesOf(partition, own);
  }

  page(
    partition: number,
    from: Uint8Array | undefined,
    within?: readonly PartitionKeyRange[],
  ): RecordPageForKeyRange | undefined {
    const partitions = this.#partitions();
    // `within` may predate a change of a database's layout. The follower deletes every record that a page's ranges
    // cover and the page lacks, so the page must not cover a database that has left this partition.
    const ranges = within?.filter((range) => partitions.spans(partition, readBucketFromKeyPrefix(range.from, 0)));
    return this.#records.page(partition, ranges ?? partitions.rangesOf(partition), from);
  }

  pageToMerge(partition: number, from: Uint8Array | undefined): RecordPageForKeyRange | undefined {
    return this.#records.page(partition, this.#partitions().rangesOf(partition), from, true);
  }

  /** Whether this node has stored replication state for the partition, even if its replica is incomplete. */
  holds(partition: number): boolean {
    return this.#state.holds(partition);
  }

  /** Whether the partition was dropped and its records are still being deleted. */
  isDropping(partition: number): boolean {
    return this.dropped.has(partition);
  }

  /** Deletes the records of replicas that are durably marked as incomplete. They must take no records meanwhile. */
  clear(partitions: readonly number[]): void {
    for (const partition of partitions) {
      assert(this.#state.found(partition)?.copy.state === 'behind', 'only a released replica is cleared');
      this.#clearing.add(partition);
      this.dropped.add(partition, this.#partitions().rangesOf(partition));
    }
    this.dropped.expedite();
  }

  /** Whether the records of the partition, or by default of any partition, are being deleted by `clear`. */
  isClearing(partition?: number): boolean {
    return partition === undefined
      ? this.#clearing.size > 0
      : this.#clearing.has(partition) || this.dropped.hasOutdated;
  }

  /** Starts any postponed deletions. Call it when waiting for `isDropping` to become false. */
  expediteDrops(): void {
    this.dropped.expedite();
  }

  close(): void {
    this.dropped.close();
  }

  drop(partition: number): void {
    if (this.#state.found(partition)?.copy.state === 'old') noteLossInRestore(this.#parts.engine, 'replicas');
    this.#state.drop(partition);
    this.dropped.add(partition, this.#partitions().rangesOf(partition));
  }

  markPartition(partition: number, mark: PersistedPartitionState): void {
    this.#state.markPartition(partition, mark);
    this.#bookmarks.onMark(partition, mark.copy.state, mark.copy.stream);
  }

  markStream(mark: PersistedReplicationStreamState): void {
    this.#state.markStream(mark);
  }

  keepHint(hint: Hint): void {
    this.#hints.keep(hint);
  }

  forgetHint(name: RequestId): void {
    this.#hints.forget(name);
  }

  /** Deletes the records of all forgotten hints in the open log batch. */
  eraseForgottenHints(): void {
    if (!this.#isAheadOfDisk()) this.#hints.eraseForgotten();
  }

  mayHaveBeenForwarded({ changes }: Hint): boolean {
    return isRankedBySending(changes);
  }

  keyOfHint({ changes }: Hint): string {
    return keyTextOfHint(changes);
  }

  versionsOfHint({ changes }: Hint): HintedVersions {
    return versionsOfHint(changes);
  }

  hasPages(partition: number): boolean {
    const partitions = this.#partitions();
    const isUsed = (bucket: number): boolean =>
      isCollectionPageBucket(bucket) && this.#parts.engine.valueCount(bucket) > 0;
    return partitions.buckets.some((bucket) => isUsed(bucket) && partitions.spans(partition, bucket));
  }

  gather(
    source: ReplicaToMergeIntoLeader,
    page: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => number,
  ): boolean | 'unfinished' {
    this.#state.beforeLocalWrite();
    return this.merger.gather(source, page, (changes) => this.onMerged(changed(changes)));
  }

  merge(
    _partition: number,
    changes: EncodedRecordChanges,
    number = 0,
    horizon = 0,
  ): EncodedRecordChanges | 'had' | 'loading' {
    this.#state.beforeLocalWrite();
    const merged = this.#records.merge(changes, this.#parts, horizon);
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
    this.witnesses.reset();
  }

  #unchangedRangeKey(partition: number): EngineKey {
    return this.#unchangedRanges.unchangedRangeKey(this.#partitions().nameOf(partition));
  }

  #unchangedRangeOf(partition: number): LogRangeWithoutPartitionWrites | undefined {
    const value = readUnlessDamaged(() => this.#unchangedRanges.get(this.#unchangedRangeKey(partition)));
    return value && readLogRangeWithoutPartitionWrites(value);
  }

  #tails(): UncommittedBatches {
    return new UncommittedBatches(this.#partitions(), this.#state.tails());
  }

  #readTail(): RecoveredUncommittedChanges {
    // A bug that simulations can inject to test their checkers: it treats uncommitted changes as committed.
    const isForgotten = this.#parts.ports.probe.planted('leader-tail-forgotten');
    const tails = isForgotten ? new UncommittedBatches(this.#partitions(), new Map()) : this.#tails();
    const omitsPages = this.#parts.ports.probe.planted('join-omits-tail-pages');
    const withoutPages = (keys: EncodedKeys): EncodedKeys =>
      encodeKeyList(
        decodeDistinctKeys([keys]).filter((key) => !isCollectionPageBucket(readBucketFromKeyPrefix(key, 0))),
      );
    return new RecoveredUncommittedChanges(this.#archive, tails, (keys) =>
      this.#records.valuesNow(omitsPages ? withoutPages(keys) : keys),
    );
  }

  /**
   * Returns the first commit log batch that must be kept. Called at each memtable flush. As a side effect, it prunes
   * the archive that lists the keys of uncommitted changes from removed log segments.
   */
  #neededBatch(): number {
    if (!this.#isAheadOfDisk()) this.#lastNeededBatch = this.#state.neededBatch();
    // Check `#isAheadOfDisk` again, because `neededBatch` writes replication state, and a full disk may have rolled
    // that write back.
    if (!this.#isAheadOfDisk() && !this.#archive.isEmpty) this.#archive.prune(this.#tails());
    return Math.max(this.#lastNeededBatch, this.#archive.endBatch);
  }

  /**
   * Whether the replication state in memory describes changes that are not on disk. True from the rollback of a log
   * batch until `refused` is called.
   */
  #isAheadOfDisk(): boolean {
    return this.#parts.engine.refusedBatches > this.#refusedBatches;
  }

  #dropAll(): void {
    const partitions = this.#partitions();
    for (const name of this.#state.dropped) {
      const partition = partitions.numberOf(name);
      if (partition !== undefined) this.dropped.add(partition, partitions.rangesOf(partition));
    }
  }

  #read(): [ReplicationState, HintRecords, UncommittedKeyArchive] {
    const { engine, identity } = this.#parts;
    const records = new ReplicationStateRecords(engine, this.#putter);
    this.#refusedBatches = engine.refusedBatches;
    const loaded = readUnlessDamaged(() => records.load());
    const found = loaded ?? [];
    this.isStateLost = loaded === undefined;
    const marks = new ReplicationState({ engine, records, partitions: this.#partitions, node: identity.actor }, found);
    return [
      marks,
      new HintRecords({ records, partitions: this.#partitions, keys: this.#parts.recordStore }, found),
      new UncommittedKeyArchive(engine, records, found),
    ];
  }
}
