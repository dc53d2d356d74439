/** Merges hints and other replicas' records into the local ones. A merge needs no new timestamp. */
import { copyBytes, equalBytes } from '@torc/base/bytes';
import { decodeRecord, encodedRecordBytes, encodeRecord } from '@torc/base/record/codec';
import { isSingleSiblingRecord, recordSupersedes, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { tombstoneLosingCollectionSiblings } from '@torc/base/record/losing-collections';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RECORD_FROM_ACTIVE_MEMTABLE, type RecordView } from '@torc/storage/read/record-view';
import type { GarbageQueue } from './collections/garbage-queue.ts';
import { type RecordPublisher, keyCountDeltaOfWrite, hasValue } from './record-publisher.ts';
import { requireWithinSiblingLimits } from './sibling-limits.ts';

interface RecordMergerDeps {
  readonly engine: Engine;
  /** Shared with the `RecordStore`, so it is valid only within one call. */
  readonly view: RecordView;
  readonly publisher: RecordPublisher;
  readonly garbage: GarbageQueue;
  readonly dropsSiblings: boolean;
}

export class RecordMerger {
  readonly #engine: Engine;
  readonly #view: RecordView;
  readonly #publisher: RecordPublisher;
  readonly #garbage: GarbageQueue;
  readonly #dropsSiblings: boolean;

  constructor(deps: RecordMergerDeps) {
    this.#engine = deps.engine;
    this.#view = deps.view;
    this.#publisher = deps.publisher;
    this.#garbage = deps.garbage;
    this.#dropsSiblings = deps.dropsSiblings;
  }

  /**
   * Merges another replica's record into the local one. Returns the batch that makes the result durable, or 0 if it is
   * durable already. A merge is rejected only for lack of space: it then throws a `Refusal` and changes nothing.
   */
  merge(key: EngineKey, incoming: TorcRecord): number {
    const view = this.#view;
    const found = this.#engine.readForWrite(key, view);
    const local = found ? decodeRecord(view.bytes, view.start, view.end) : undefined;
    const merged = this.#mergeWith(local, incoming);
    const size = encodedRecordBytes(merged);
    if (local !== undefined && size === view.end - view.start) {
      const bytes = encodeRecord(merged);
      if (equalBytes(bytes, 0, size, view.bytes, view.start, view.end)) return view.pendingBatch;
    }
    requireWithinSiblingLimits(merged, size, Number.POSITIVE_INFINITY);
    this.#engine.admit(merged.siblings.every((sibling) => sibling.tombstone === true));
    if (found) this.#garbage.replaces(key.bucket, view);
    const batch = this.#engine.openBatch;
    this.#publisher.publishDecoded(merged, size, key, view, hasValue(local));
    return batch;
  }

  /** Like `merge`, for an encoded record. Throws a `CodecError` if the bytes are malformed. */
  mergeBytes(key: EngineKey, incoming: Uint8Array): number {
    if (!isSingleSiblingRecord(incoming, 0, incoming.length)) return this.merge(key, decodeRecord(incoming));
    const engine = this.#engine;
    const view = this.#view;
    const isValueNow = !winningSiblingIsTombstone(incoming, 0);
    const found = engine.readForWrite(key, view);
    if (found && !recordSupersedes(incoming, 0, view.bytes, view.start)) return this.merge(key, decodeRecord(incoming));
    engine.admit(!isValueNow);
    if (found) this.#garbage.replaces(key.bucket, view);
    const change = keyCountDeltaOfWrite(found && !winningSiblingIsTombstone(view.bytes, view.start), isValueNow);
    const ref = engine.writer.stage(key, view, incoming.length, view.from === RECORD_FROM_ACTIVE_MEMTABLE);
    copyBytes(incoming, 0, incoming.length, engine.memtable.bytesOf(ref), engine.memtable.recordAt(ref));
    const batch = engine.openBatch;
    this.#publisher.publish(ref, key, view, change);
    return batch;
  }

  #mergeWith(local: TorcRecord | undefined, incoming: TorcRecord): TorcRecord {
    const merged = local === undefined ? incoming : tombstoneLosingCollectionSiblings(mergeRecords(local, incoming));
    if (this.#dropsSiblings && merged.siblings.length > 2) return { ...merged, siblings: merged.siblings.slice(0, 2) };
    return merged;
  }
}
