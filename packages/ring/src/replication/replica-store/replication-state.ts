/**
 * Stores this node's durable replication state: votes, log positions and commit positions. Each partition has one
 * record of this state. So does each replication stream, which is the sequence of appends from one leader node. The
 * code calls these records *marks*.
 *
 * 1. A mark is written in the same commit log batch as the data that it describes.
 * 2. For each partition, this file tracks the first log batch that may hold uncommitted changes, called its *tail*.
 *    Once a follower's catch-up is committed, the partition uses the tail of its leader's stream. Every other partition
 *    has its own tail.
 * 3. When partitions are split, the new topology becomes durable before the marks are split. After a crash between
 *    these two steps, the marks are split at the next startup.
 */
import { assert } from '@torc/base/assert';
import type {
  PersistedPartitionState,
  PersistedReplicationStreamState,
} from '@torc/cluster/replication/persisted-state';
import {
  commitPositionOf,
  compareReplicationStreamIds,
  logPositionOf,
  stateAfterLeavingReplicationStream,
  tombstonePurgeHorizonOf,
} from '@torc/cluster/replication/persisted-state';
import { comparePositions, type LogPosition } from '@torc/cluster/replication/position';
import { childPartitionsOf } from '@torc/cluster/ring/doubling';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { PersistentPartitionId, Partitions } from '../partitions.ts';
import {
  MAX_STORED_STREAM_STATE_BYTES,
  readStoredPartitionState,
  readStoredReplicationStreamState,
  type ReplicationStreamRef,
  writeStoredPartitionState,
  writeStoredReplicationStreamState,
} from './state-codec.ts';
import type { LoadedStateRecord, ReplicationStateRecords, StateRecordRewriter } from './state-records.ts';

/** The sentinel for "first log batch with uncommitted changes" when a partition has no uncommitted changes. */
const NO_TAIL: number = Number.POSITIVE_INFINITY;

interface PartitionState {
  readonly name: PersistentPartitionId;
  readonly key: EngineKey;
  mark: PersistedPartitionState;
  stream: Stream | undefined;
  sinceBatch: number;
}

interface Stream {
  readonly key: EngineKey;
  readonly record: StateRecordRewriter;
  /** The stream's current state. The replication protocol owns this object and keeps updating it. */
  live: PersistedReplicationStreamState;
  readonly written: PersistedReplicationStreamState;
  sinceBatch: number;
  /**
   * The stream's uncommitted appends: the sequence number of each, and the first commit log batch that holds its
   * changes.
   */
  readonly open: { readonly number: number; readonly batch: number }[];
  followers: number;
}

export interface ReplicationStateDeps {
  readonly engine: Engine;
  readonly records: ReplicationStateRecords;
  readonly partitions: () => Partitions;
  readonly node: number;
}

export class ReplicationState {
  readonly #engine: Engine;
  readonly #records: ReplicationStateRecords;
  readonly #partitions: () => Partitions;
  readonly #held = new Map<string, PartitionState>();
  readonly #streams = new Map<string, Stream>();
  readonly #dropped = new Map<string, PersistentPartitionId>();
  /** The newest replication stream from each leader node. */
  readonly #newest = new Map<number, Stream>();
  readonly #node: number;
  /**
   * The arguments of the last call of `beforeCatchUp`: the partition whose replica was catching up with its leader, and
   * the replication position that the received changes bring it to.
   */
  #put: { readonly partition: number; readonly at: LogPosition } | undefined;
  /**
   * The first commit log batch with changes that the stored replication state does not reflect yet. `own` is that batch
   * for changes made by local commands, and `others` for changes received from leaders on other nodes.
   */
  readonly #unmarked = { own: NO_TAIL, others: NO_TAIL };
  /**
   * Whether `#unmarked.own` was already set before the last call of `beforeLocalWrite`, that is, whether earlier local
   * commands had written changes that the stored replication state does not reflect. `wroteNothing` uses this to undo
   * that call.
   */
  #hadUnmarkedWrites = false;

  /** The first commit log batch that must be kept, as last computed by `neededBatch`. */
  #needed = 0;

  constructor({ engine, records, partitions, node }: ReplicationStateDeps, found: readonly LoadedStateRecord[]) {
    this.#engine = engine;
    this.#records = records;
    this.#partitions = partitions;
    this.#node = node;
    for (const { kind, key, value } of found) if (kind === 'stream') this.#restoreStream(key, value);
    for (const { kind, key, value } of found) if (typeof kind === 'object') this.#restorePartition(kind, key, value);
    this.split();
    for (const stream of this.#streams.values()) this.#releaseStream(stream);
  }

  /** Dropped partitions whose records may not have been deleted yet. */
  get dropped(): Iterable<PersistentPartitionId> {
    return this.#dropped.values();
  }

  /**
   * Call after partitions have been split. Replaces each parent partition's stored replication state with one copy per
   * child.
   *
   * State that was stored when the ring had more partitions than it has now is removed. Such state exists only if
   * `--salvage` has discarded a newer topology, and the node then trusts none of its replicas anyway. The state of a
   * placement class that no longer exists is removed too.
   */
  split(): void {
    const partitions = this.#partitions();
    const { bits } = partitions;
    const isOutdated = (name: PersistentPartitionId): boolean => partitions.numberOf(name) === undefined;
    for (const held of [...this.#held.values()].filter(({ name }) => isOutdated(name))) {
      for (const name of this.#unmarkedParts(held.name, bits)) {
        const part = { ...held, name, key: this.#records.partitionKey(name) };
        this.#held.set(nameText(name), part);
        if (part.stream !== undefined) part.stream.followers += 1;
        this.#writePartition(part);
      }
      this.#held.delete(nameText(held.name));
      this.#records.remove(held.key);
      this.#leaveStream(held);
    }
    for (const whole of [...this.dropped].filter(isOutdated)) {
      for (const name of this.#unmarkedParts(whole, bits)) this.#markDropped(name);
      this.#dropped.delete(nameText(whole));
      this.#records.remove(this.#records.partitionKey(whole));
    }
  }

  /**
   * Returns a snapshot of the partition's stored replication state. The snapshot does not change as further appends
   * arrive from the leader.
   */
  found(partition: number): PersistedPartitionState | undefined {
    const held = this.#held.get(this.#textOf(partition));
    return held === undefined ? undefined : { ...held.mark, copy: stateAfterLeavingReplicationStream(held.mark.copy) };
  }

  /** Maps each partition that has uncommitted changes to the first log batch that may hold them. */
  tails(): Map<number, number> {
    const tails = new Map<number, number>();
    for (const { partition } of this.#partitions().all()) {
      const held = this.#held.get(this.#textOf(partition));
      const tail = held === undefined ? NO_TAIL : tailOf(held);
      if (tail !== NO_TAIL) tails.set(partition, tail);
    }
    return tails;
  }

  get highestHorizon(): number {
    return [...this.#held.values()].reduce((max, { mark }) => Math.max(max, tombstonePurgeHorizonOf(mark.copy)), 0);
  }

  /** The commit position that this node has last stored as a leader. */
  get savedCommit(): number {
    return this.#newest.get(this.#node)?.written.committed ?? 0;
  }

  /** Whether this node has committed a change as a leader, which its disk still shows as uncommitted. */
  get hasUnsavedCommit(): boolean {
    const own = this.#newest.get(this.#node);
    return own?.open[0] !== undefined && own.open[0].number <= own.live.committed;
  }

  holds(partition: number): boolean {
    return this.#held.has(this.#textOf(partition));
  }

  /** Notes that the open log batch may get uncommitted changes. Call before a local command writes. */
  beforeLocalWrite(): void {
    this.#hadUnmarkedWrites = this.#unmarked.own !== NO_TAIL;
    this.#unmarked.own = Math.min(this.#unmarked.own, this.#openBatch());
  }

  /**
   * Undoes the preceding call of `beforeLocalWrite`, for a command that turned out to change nothing. Without this, the
   * current log batch would still count as holding uncommitted changes, and the log could not be truncated until this
   * node's next write.
   */
  wroteNothing(): void {
    if (!this.#hadUnmarkedWrites) this.#unmarked.own = NO_TAIL;
  }

  /** Call before applying the changes that a leader sends to catch this replica up to position `at`. */
  beforeCatchUp(partition: number, at: LogPosition): void {
    this.beforeAppend();
    this.#put = { partition, at };
  }

  /**
   * Notes that the open log batch may get uncommitted changes from a leader on another node. Call it before applying
   * that leader's log entries to replicas that are up to date. For a replica that is still catching up, call
   * `beforeCatchUp` instead.
   */
  beforeAppend(): void {
    this.#unmarked.others = Math.min(this.#unmarked.others, this.#openBatch());
    this.#put = undefined;
  }

  markPartition(partition: number, mark: PersistedPartitionState): void {
    const text = this.#textOf(partition);
    const before = this.#held.get(text);
    const key = before?.key ?? this.#keyOf(partition);
    const { at, stream } = mark.copy;
    // Check whether this update completes a catch-up with the leader. A catch-up overwrites the replica's uncommitted
    // changes, so the log batches that held those changes are no longer needed. After any other update, those batches
    // must still be kept.
    const isCaughtUp =
      this.#put?.partition === partition && comparePositions(this.#put.at, at) === 0 && stream !== undefined;
    const tail = isCaughtUp || before === undefined ? NO_TAIL : tailOf(before);
    const sinceBatch = tail === NO_TAIL ? this.#openSince('others') : tail;
    const follows = stream === undefined ? undefined : this.#streamOf(stream);
    if (follows !== undefined) follows.followers += 1;
    this.#dropped.delete(text);
    const held = { name: this.#partitions().nameOf(partition), key, mark, stream: follows, sinceBatch };
    this.#held.set(text, held);
    this.#leaveStream(before);
    this.#writePartition(held);
  }

  markStream(mark: PersistedReplicationStreamState): void {
    const stream = this.#streamOf(mark);
    const whose = this.#originOf(mark);
    const { number } = mark;
    if (number > stream.written.number) stream.open.push({ number, batch: this.#openSince(whose) });
    this.#unmarked[whose] = NO_TAIL;
    this.#writeStream(stream, number);
  }

  /**
   * Saves the commit position of the replication stream that this node sends as a leader, if that position has
   * advanced.
   *
   * The same record stores the number of the stream's last append. If that number is below the commit position, it is
   * raised to match. The appends in between changed no local data. They must still be counted, because a follower may
   * have recorded one of them as the point at which it caught up.
   */
  writeOwnCommit(): void {
    const own = this.#newest.get(this.#node);
    if (own === undefined || own.live.committed <= Math.min(own.written.committed, own.written.number)) return;
    this.#writeStream(own, Math.max(own.written.number, own.live.committed));
  }

  /**
   * Stores the commit position of every replication stream. A commit position is normally stored together with the next
   * write, so the stored value lags on an idle node.
   */
  writeCommits(): void {
    this.#endStreamsOfFormerMembers();
    for (const stream of this.#streams.values()) this.#writeStream(stream, stream.written.number);
  }

  /** Writes all replication state records again, unchanged. */
  rewrite(): void {
    this.writeCommits();
    for (const held of this.#held.values()) this.#writePartition(held);
  }

  /**
   * Records that a partition was dropped. The record stays on disk until `forget`, so that deletion of the partition's
   * data resumes after a crash.
   */
  drop(partition: number): void {
    const text = this.#textOf(partition);
    const held = this.#held.get(text);
    this.#held.delete(text);
    this.#leaveStream(held);
    this.#markDropped(this.#partitions().nameOf(partition));
  }

  /**
   * Whether the partition is recorded as dropped on disk. The in-memory state can be ahead of the disk, because a full
   * disk rolls the log batch back.
   */
  isDropped(partition: number): boolean {
    this.#engine.commitOrThrow();
    return !this.holds(partition) && this.#records.isEmpty(this.#keyOf(partition));
  }

  /**
   * Removes a dropped partition's replication state once its data is deleted, unless the partition has moved back to
   * this node.
   */
  forget(partition: number): void {
    if (!this.isDropped(partition)) return;
    this.#dropped.delete(this.#textOf(partition));
    this.#records.remove(this.#keyOf(partition));
  }

  /**
   * Syncs the replication state, and returns the first log batch that may hold uncommitted changes and must therefore
   * be kept.
   */
  neededBatch(): number {
    this.writeCommits();
    const batch = this.#engine.openBytes > 0 ? this.#engine.openBatch : this.#engine.durableBatch;
    this.#engine.commitNow();
    // If the sync failed because the disk is full, the disk still holds the older replication state. Keep the part of
    // the log that the older state needs.
    if (this.#engine.durableBatch < batch) return this.#needed;
    this.#needed = this.#openBatch() - 1;
    for (const held of this.#held.values()) this.#needed = Math.min(this.#needed, tailOf(held));
    return this.#needed;
  }

  #writePartition({ key, mark, sinceBatch }: PartitionState): void {
    const stored = { mark, stream: mark.copy.stream, sinceBatch };
    this.#records.put(key, (writer) => writeStoredPartitionState(writer, stored));
  }

  #leaveStream(held: PartitionState | undefined): void {
    if (held?.stream === undefined) return;
    held.stream.followers -= 1;
    this.#releaseStream(held.stream);
  }

  #markDropped(name: PersistentPartitionId): void {
    this.#dropped.set(nameText(name), name);
    this.#records.put(this.#records.partitionKey(name), () => {});
  }

  /**
   * Returns the children of a split partition that have no stored replication state yet. Only these may be initialized
   * from the parent's state. The parent's state is older than a child's own, and it can reappear after the split if a
   * damaged block is dropped.
   */
  #unmarkedParts(whole: PersistentPartitionId, bits: number): PersistentPartitionId[] {
    const exists = this.#partitions().numberAt(whole.placementClass, 0) !== undefined;
    const indexes = exists && bits > whole.bits ? childPartitionsOf(whole.index, bits - whole.bits) : [];
    const parts = indexes.map((index) => ({ ...whole, bits, index }));
    return parts.filter((name) => !this.#held.has(nameText(name)) && !this.#dropped.has(nameText(name)));
  }

  /**
   * The sequence number that the current, still unwritten batch will have in the commit log files. After a crash, this
   * number is what identifies the batch.
   */
  #openBatch(): number {
    return this.#engine.log.end.nextFrame;
  }

  #originOf({ from }: PersistedReplicationStreamState): 'own' | 'others' {
    return from === this.#node ? 'own' : 'others';
  }

  #openSince(whose: 'own' | 'others'): number {
    return Math.min(this.#unmarked[whose], this.#openBatch());
  }

  #writeStream(stream: Stream, number: number): void {
    const { live, open, record, written } = stream;
    while (open[0] !== undefined && open[0].number <= live.committed) open.shift();
    stream.sinceBatch = open[0]?.batch ?? this.#openSince(this.#originOf(live));
    written.number = number;
    written.committed = live.committed;
    written.horizon = live.horizon;
    writeStoredReplicationStreamState(record.begin(), written, stream.sinceBatch);
    record.store();
  }

  #streamOf(mark: PersistedReplicationStreamState): Stream {
    const newest = this.#newest.get(mark.from);
    // Fast path, taken for nearly every append: the stream is the sender's newest one, so no lookup key has to be
    // built.
    if (newest?.live === mark) return newest;
    const text = streamText(mark);
    let stream = this.#streams.get(text);
    if (stream === undefined) {
      const written = { ...mark, number: 0, committed: 0 };
      const sinceBatch = this.#openSince(this.#originOf(mark));
      const key = this.#records.place('stream');
      const record = this.#records.rewriterOf(key, MAX_STORED_STREAM_STATE_BYTES);
      stream = { key, record, live: mark, written, sinceBatch, open: [], followers: 0 };
      this.#streams.set(text, stream);
      this.#setNewestStream(stream);
    }
    stream.live = mark;
    return stream;
  }

  /**
   * Records a replication stream as the newest one from its leader node, which ends that node's previous stream. Does
   * nothing if a newer stream is already known.
   */
  #setNewestStream(stream: Stream): void {
    const before = this.#newest.get(stream.live.from);
    if (before !== undefined && compareReplicationStreamIds(before.live.name, stream.live.name) > 0) return;
    this.#newest.set(stream.live.from, stream);
    if (before !== undefined) this.#releaseStream(before);
  }

  /** Releases the last stream of each former member. Normally the sender's next stream does that, but none follows. */
  #endStreamsOfFormerMembers(): void {
    const partitions = this.#partitions();
    for (const [sender, stream] of this.#newest) {
      if (sender === this.#node || partitions.isMember(sender)) continue;
      this.#newest.delete(sender);
      this.#releaseStream(stream);
    }
  }

  /** Removes a replication stream's stored state if the stream has ended and no partition refers to it. */
  #releaseStream(stream: Stream): void {
    assert(stream.followers >= 0, 'a stream counts each partition that refers to it');
    if (stream.followers > 0 || this.#newest.get(stream.live.from) === stream) return;
    if (this.#streams.delete(streamText(stream.live))) this.#records.remove(stream.key, 'stream');
  }

  #restoreStream(key: EngineKey, value: Uint8Array): void {
    const { mark, sinceBatch } = readStoredReplicationStreamState(value);
    const open = mark.number > mark.committed ? [{ number: mark.number, batch: sinceBatch }] : [];
    const record = this.#records.rewriterOf(key, MAX_STORED_STREAM_STATE_BYTES);
    const stream = { key, record, live: mark, written: { ...mark }, sinceBatch, open, followers: 0 };
    this.#streams.set(streamText(mark), stream);
    const newest = this.#newest.get(mark.from);
    if (newest === undefined || compareReplicationStreamIds(newest.live.name, mark.name) < 0)
      this.#newest.set(mark.from, stream);
  }

  #restorePartition(name: PersistentPartitionId, key: EngineKey, value: Uint8Array): void {
    if (value.length === 0) {
      this.#dropped.set(nameText(name), name);
      return;
    }
    const { mark, stream: id, sinceBatch } = readStoredPartitionState(value);
    const stream = id === undefined ? undefined : this.#streams.get(streamText(id));
    if (stream !== undefined) stream.followers += 1;
    const copy = { ...mark.copy, stream: stream?.live };
    this.#held.set(nameText(name), { name, key, mark: { ...mark, copy }, stream, sinceBatch });
  }

  #keyOf(partition: number): EngineKey {
    return this.#records.partitionKey(this.#partitions().nameOf(partition));
  }

  #textOf(partition: number): string {
    return nameText(this.#partitions().nameOf(partition));
  }
}

/** The first commit log batch that may hold uncommitted changes of the replica, or `NO_TAIL` if there are none. */
function tailOf({ mark, stream, sinceBatch }: PartitionState): number {
  const { copy } = mark;
  if (stream === undefined) return comparePositions(copy.commit, copy.at) < 0 ? sinceBatch : NO_TAIL;
  const asWritten = { ...copy, stream: stream.written };
  const isCatchUpCommitted = stream.written.committed >= copy.at.number;
  if (isCatchUpCommitted) return stream.sinceBatch;
  // Treat an incomplete replica as having uncommitted changes, so that its part of the commit log is kept. Some of the
  // changes that it receives during a rebuild may be uncommitted. After a restart, the node may need that part of the
  // log to find out which keys those changes affected.
  const isOpen =
    (copy.state !== 'whole' && copy.state !== 'old') ||
    comparePositions(commitPositionOf(asWritten), logPositionOf(asWritten)) < 0;
  return isOpen ? sinceBatch : NO_TAIL;
}

function nameText({ placementClass, bits, index }: PersistentPartitionId): string {
  return `${placementClass}/${bits}/${index}`;
}

function streamText({ from, name }: ReplicationStreamRef): string {
  return `${from}.${name.boot}.${name.count}`;
}
