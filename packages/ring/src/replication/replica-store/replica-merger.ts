/** Merges the records of other replicas into the leader's, page by page (`restored-replica-merger.ts`). */
import { DamageError, Refusal } from '@torc/base/errors';
import { decodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import {
  type EncodedRecordChanges,
  recordChangesInByteRange,
  type ReplicaToMergeIntoLeader,
  type RecordPageForKeyRange,
} from '@torc/cluster/replication/changes';
import {
  EngineKey,
  isCollectionPageBucket,
  isFeedBucket,
  isFlushMarkBucket,
  isRowBucket,
  isTransactionBucket,
} from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { KeyConflict } from '@torc/node/store/slot-locks';
import { ChangeListReader } from './change-list.ts';
import { ReplicaCollectionMerger, wins } from './replica-collection-merger.ts';
import { type MergeWrite, ReplicaFlushMerger } from './replica-flush-merger.ts';
import type { PartitionRecordAccess } from './partition-record-access.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'keyLocks' | 'ports' | 'recordStore' | 'stamps'>;

/** Merges one other replica's intents and commit records. */
export interface ReplicaTransactionMerger {
  /** Call before each page, because other merges may have changed the leader's records. */
  beginPage(): void;
  /** Takes a record of the other replica. Writes nothing. */
  takeRecord(key: EngineKey, bytes: Uint8Array, start: number, end: number): void;
  /** Call in the entry that gives a key a later version, unless the leader serves. Keeps intents from `before` on. */
  dropIntentsOn(key: EngineKey, before: number): void;
  /** Yields one write for each of the other replica's records. Call it once all its keys are merged. */
  writes(isServing: boolean, ids: Pick<ReplicaCollectionMerger, 'localIdOf'>): Iterable<() => void>;
}

/** The state of one other replica's merge. */
interface Merge {
  readonly source: ReplicaToMergeIntoLeader;
  readonly collections: ReplicaCollectionMerger;
  readonly flushes: ReplicaFlushMerger;
  readonly transactions: ReplicaTransactionMerger | undefined;
}

export class ReplicaMerger {
  /** Unset where replication runs without the protocol of commands across slots. */
  transactionMergerOf: ((partition: number) => ReplicaTransactionMerger) | undefined;
  readonly #node: LocalParts;
  readonly #putter: LocalRecordOverwriter;
  readonly #records: PartitionRecordAccess;
  readonly #merges = new Map<ReplicaToMergeIntoLeader, Merge>();

  constructor(node: LocalParts, putter: LocalRecordOverwriter, records: PartitionRecordAccess) {
    this.#node = node;
    this.#putter = putter;
    this.#records = records;
  }

  /**
   * Merges a page, blocking on the disk, and passes each resulting change to `changed`. Unless it returns true, it has
   * stopped part-way, and the same page may be merged again.
   */
  gather(
    source: ReplicaToMergeIntoLeader,
    { changes, next }: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => void,
  ): boolean | 'unfinished' {
    const merge = this.#merges.get(source) ?? this.#begin(source);
    for (const other of this.#merges.values())
      if (other !== merge && other.source.partition === source.partition && other.flushes.isRunning) return false;
    const write: MergeWrite = (work) => this.#write(work, changed);
    merge.transactions?.beginPage();
    for (const reader = new ChangeListReader(changes); reader.next();) {
      if (reader.isRange || reader.isAbsent) continue;
      if (!write(() => this.#take(merge, reader))) return false;
    }
    if (next !== undefined) return true;
    const flushed = merge.flushes.step(write);
    if (flushed !== true) return flushed;
    for (const [key, record] of merge.collections.heads()) {
      if (this.#node.recordStore.slotLocks.isPrepared(key)) return false;
      if (!write(() => this.#mergeRecord(merge, key, this.#records.withoutFlushed(key, record)))) return false;
    }
    for (const work of merge.transactions?.writes(source.isServing(), merge.collections) ?? [])
      if (!write(work)) return false;
    this.#end(merge);
    return true;
  }

  /** Forgets the merges that will not be finished. Call it regularly. */
  prune(): void {
    for (const merge of this.#merges.values()) if (!merge.source.isWanted()) this.#end(merge);
  }

  #begin(source: ReplicaToMergeIntoLeader): Merge {
    const { partition, isAncestor } = source;
    const merge: Merge = {
      source,
      collections: new ReplicaCollectionMerger(this.#node, this.#putter, isAncestor),
      flushes: new ReplicaFlushMerger(this.#node.engine, this.#putter, (key, tombstone) => {
        this.#node.recordStore.slotLocks.requireWritable(key);
        this.#mergeRecord(merge, key, tombstone);
      }),
      transactions: this.transactionMergerOf?.(partition),
    };
    this.#merges.set(source, merge);
    return merge;
  }

  #take(merge: Merge, { bytes, keyStart, keyEnd, end }: ChangeListReader): void {
    const { ports, recordStore } = this.#node;
    const key = new EngineKey().pointAtEncoded(bytes, keyStart, keyEnd);
    // The leader keeps its own feed and rows, which follow the keys that the merge changes.
    if (isFeedBucket(key.bucket) || isRowBucket(key.bucket)) return;
    if (isTransactionBucket(key.bucket)) return merge.transactions?.takeRecord(key, bytes, keyEnd, end);
    if (isCollectionPageBucket(key.bucket)) return merge.collections.takePage(key, bytes, keyEnd, end);
    if (isFlushMarkBucket(key.bucket)) {
      if (!ports.probe.planted('merge-ignores-flush')) merge.flushes.takeMark(key, bytes, keyEnd);
      return;
    }
    if (!ports.probe.planted('merge-ignores-intent')) recordStore.slotLocks.requireWritable(key);
    const theirs = this.#records.withoutFlushed(key, decodeRecord(bytes, keyEnd, end));
    this.#mergeRecord(merge, key, theirs && merge.collections.takeHead(key, theirs));
  }

  #mergeRecord({ source, transactions }: Merge, key: EngineKey, record: TorcRecord | undefined): void {
    if (record === undefined) return;
    if (!source.isServing()) {
      const [local, winner] = [this.#node.recordStore.record(key), record.siblings[0]];
      // The other replica may still have an old tombstone that the leader has purged.
      const before = local === undefined && winner?.tombstone === true ? winner.dot.stamp : Infinity;
      if (wins(record, local)) transactions?.dropIntentsOn(key, before);
    }
    this.#records.mergeRecord(key, record, this.#node);
  }

  /** Runs `work`, and reports what it wrote. Returns false if it lacks room, or meets damage or a locked key. */
  #write(work: () => void, changed: (changes: EncodedRecordChanges) => void): boolean {
    const { engine, recordStore } = this.#node;
    recordStore.running.begin(0);
    try {
      engine.withLoaded(work);
      return true;
    } catch (error) {
      if (error instanceof Refusal || error instanceof DamageError || error instanceof KeyConflict) return false;
      throw error;
    } finally {
      const written = recordStore.running.end();
      if (written !== undefined) changed(recordChangesInByteRange(written));
    }
  }

  /** Hands the copied pages to the collector, which frees them unless their head has won. */
  #end({ source, collections }: Merge): void {
    this.#merges.delete(source);
    const others = [...this.#merges.values()];
    for (const [stamp, { db, id }] of collections.building) {
      if (others.some((other) => other.collections.building.has(stamp))) continue;
      this.#node.keyLocks.building.delete(stamp);
      this.#node.recordStore.garbage.add(db, id);
    }
  }
}
