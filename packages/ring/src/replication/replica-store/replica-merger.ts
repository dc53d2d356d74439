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
import { EngineKey, isCollectionPageBucket, isDataBucket } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { KeyConflict } from '@torc/node/store/slot-locks';
import { ChangeListReader } from './change-list.ts';
import { ReplicaCollectionMerger } from './replica-collection-merger.ts';
import type { PartitionRecordAccess } from './partition-record-access.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'keyLocks' | 'ports' | 'recordStore' | 'stamps'>;

export class ReplicaMerger {
  readonly #node: LocalParts;
  readonly #putter: LocalRecordOverwriter;
  readonly #records: PartitionRecordAccess;
  readonly #merges = new Map<ReplicaToMergeIntoLeader, ReplicaCollectionMerger>();

  constructor(node: LocalParts, putter: LocalRecordOverwriter, records: PartitionRecordAccess) {
    this.#node = node;
    this.#putter = putter;
    this.#records = records;
  }

  /**
   * Merges a page, blocking on the disk, and passes each resulting change to `changed`. Returns false if it stopped
   * part-way. The same page may then be merged again.
   */
  gather(
    source: ReplicaToMergeIntoLeader,
    { changes, next }: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => void,
  ): boolean {
    const merge = this.#merges.get(source) ?? new ReplicaCollectionMerger(this.#node, this.#putter, source.isAncestor);
    this.#merges.set(source, merge);
    for (const reader = new ChangeListReader(changes); reader.next(); ) {
      if (reader.isRange || reader.isAbsent) continue;
      if (!this.#write(() => this.#take(merge, reader), changed)) return false;
    }
    if (next !== undefined) return true;
    for (const [key, record] of merge.heads()) {
      if (this.#node.recordStore.slotLocks.isPrepared(key)) return false;
      if (!this.#write(() => this.#mergeUnlessFlushed(key, record), changed)) return false;
    }
    this.#end(source, merge);
    return true;
  }

  /** Forgets the merges that will not be finished. Call it regularly. */
  prune(): void {
    for (const [source, merge] of this.#merges) if (!source.isWanted()) this.#end(source, merge);
  }

  #take(merge: ReplicaCollectionMerger, { bytes, keyStart, keyEnd, end }: ChangeListReader): void {
    const { recordStore } = this.#node;
    const key = new EngineKey().pointAtEncoded(bytes, keyStart, keyEnd);
    // The other replica's intents may not fit the merged collections. Its flush marks could hide the older pages of a
    // collection that was changed here since, so it sends tombstones for the flushed keys as well.
    if (!isDataBucket(key.bucket)) return;
    if (isCollectionPageBucket(key.bucket)) return merge.takePage(key, bytes, keyEnd, end);
    if (!this.#node.ports.probe.planted('merge-ignores-intent')) recordStore.slotLocks.requireWritable(key);
    const theirs = this.#records.withoutFlushed(key, decodeRecord(bytes, keyEnd, end));
    const record = theirs && merge.takeHead(key, theirs);
    if (record !== undefined) this.#records.mergeRecord(key, record, this.#node);
  }

  #mergeUnlessFlushed(key: EngineKey, record: TorcRecord): void {
    const kept = this.#records.withoutFlushed(key, record);
    if (kept !== undefined) this.#records.mergeRecord(key, kept, this.#node);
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
  #end(source: ReplicaToMergeIntoLeader, { building }: ReplicaCollectionMerger): void {
    this.#merges.delete(source);
    const others = [...this.#merges.values()];
    for (const [stamp, { db, id }] of building) {
      if (others.some((other) => other.building.has(stamp))) continue;
      this.#node.keyLocks.building.delete(stamp);
      this.#node.recordStore.garbage.add(db, id);
    }
  }
}
