/**
 * Writes a record to the active memtable and to the commit log's open batch, and updates the key counts, the record
 * cache and the flush marks (`docs/internals/write-path.md`). It is `Engine.writer`.
 */
import { COLLECTION_RECORD_FORMAT_VERSION } from '@torc/base/record/codec';
import { isSoleTombstone, winningSiblingStamp, winningSiblingType } from '@torc/base/record/encoded-record';
import type { RecordPatchView } from '@torc/base/record/patch';
import { STRING } from '@torc/base/record/value-type';
import type { CommitLog } from './commit-log/commit-log.ts';
import { encodeCopy, findSource } from './copy-entry.ts';
import { KEY_COUNT_UNCHANGED } from './commit-log/entry.ts';
import { FORMAT_VERSION_OF_RELEASE_0_7, FORMAT_VERSION_WITH_FEEDS } from './commit-log/frame.ts';
import type { DirectoryFormat } from './directory-format.ts';
import type { EngineParts } from './engine-parts.ts';
import {
  type EngineKey,
  FIRST_COLLECTION_PAGE_BUCKET,
  isFeedBucket,
  isFlushMarkBucket,
  KEY_PREFIX_BYTES,
  readBucketFromKeyPrefix,
} from './key.ts';
import type { LiveBytesReporter } from './live-bytes.ts';
import type { Memtable } from './memtable/memtable.ts';
import {
  RECORD_FROM_FROZEN_MEMTABLE,
  RECORD_NOT_FOUND,
  RECORD_FROM_RECORD_CACHE,
  type RecordView,
} from './read/record-view.ts';

/** Replacing the log entry of a smaller record would save too little. */
const MIN_REPLACED_BYTES = 1024;

/** The members of `FlushMarks` that a write uses. */
interface FlushMarkTracker {
  readonly any: boolean;
  onWrite(key: EngineKey, view: RecordView, bytes: Uint8Array, at: number, change: number): number;
}

export class PointWriter {
  /** The active memtable. The engine calls `switchMemtable` when it freezes one. */
  memtable: Memtable;
  publishedRecords = 0;
  liveBytes: LiveBytesReporter | undefined;
  readonly #parts: EngineParts;
  readonly #log: CommitLog;
  readonly #flushMarks: FlushMarkTracker;
  readonly #format: DirectoryFormat;
  /** The memtable entry whose value the staged record has, or 0. */
  #source = 0;
  #sourceStamp = 0;

  constructor(parts: EngineParts, log: CommitLog, flushMarks: FlushMarkTracker, format: DirectoryFormat) {
    this.memtable = parts.memtables.active.memtable;
    this.#parts = parts;
    this.#log = log;
    this.#flushMarks = flushMarks;
    this.#format = format;
  }

  switchMemtable(memtable: Memtable): void {
    this.memtable = memtable;
  }

  /**
   * Returns the entry of a large value that was just read from `key`, if it can be written again from where it is, and
   * otherwise 0. It stays there for this turn, unless `key` is written. Replication needs the log's entries whole.
   */
  findSource(key: EngineKey, bytes: Uint8Array, valueEnd: number): number {
    return this.#parts.pending.agreedBatch === undefined ? findSource(this.memtable, key, bytes, valueEnd) : 0;
  }

  /**
   * Lets the log name `source`, a result of `findSource` for `bytes`, instead of repeating its value. Call it between
   * `stage` and the first change of the staged record, which must get that value and no siblings.
   */
  markAsCopyOf(source: number, bytes: Uint8Array): void {
    const { memtable } = this;
    if (memtable.bytesOf(source) !== bytes || !memtable.isNewest(source)) return;
    this.#source = source;
    this.#sourceStamp = winningSiblingStamp(bytes, memtable.recordAt(source));
  }

  /**
   * Reserves memtable space for a new record of `key`, and returns a reference to that space. The caller must write the
   * record at the offset given by `memtable.recordAt`, and then call `publish`. `view` must be the result of reading
   * the key in the current event-loop turn. If `sameShape` is true, the old record's space may be reused, so that the
   * new record overwrites it in place.
   */
  stage(key: EngineKey, view: RecordView, recordBytes: number, sameShape: boolean): number {
    // Throw here if the commit log has stopped. A check in `publish` would be too late, because by then the caller may
    // have overwritten the old record in place.
    this.#log.requireRunning();
    this.liveBytes?.beforeStage(view);
    this.#source = 0;
    return this.memtable.stage(key, view.ref, recordBytes, this.#log.openBatch, sameShape);
  }

  /**
   * Fast path that overwrites a key's record in place with an already encoded record. Returns `false` and changes
   * nothing if that is not possible. `Memtable.overwrite` describes the conditions.
   */
  overwrite(key: EngineKey, from: DataView, end: number): boolean {
    this.#log.requireRunning();
    if (this.#parts.dropping.any || isFlushMarkBucket(key.bucket)) return false;
    if (!this.memtable.overwrite(key, from, end, this.#log.openBatch)) return false;
    if (this.#log.open.hasReplaceable) this.#log.open.forget();
    if (from.getUint8(key.end) === COLLECTION_RECORD_FORMAT_VERSION) this.#format.allowRecord(from, key.end);
    if (this.#flushMarks.any && this.#parts.deletedRanges.isActive)
      this.#noteForListings(this.memtable.find(key), key.bucket);
    this.#log.append(KEY_COUNT_UNCHANGED, from, key.start - KEY_PREFIX_BYTES, key.end, end);
    return true;
  }

  /**
   * Makes a record that was prepared with `stage` the key's newest version. `change` is the effect on the count of live
   * keys: `KEY_COUNT_INCREMENT`, `KEY_COUNT_DECREMENT` or `KEY_COUNT_UNCHANGED` (`commit-log/entry.ts`). Pass the size
   * of the replaced record as `oldBytes` if `view` was set by `assume` instead of a read.
   */
  publish(ref: number, key: EngineKey, view: RecordView, change: number, oldBytes?: number): void {
    const memtable = this.memtable;
    const recordAt = memtable.recordAt(ref);
    const end = recordAt + memtable.recordBytes(ref);
    const batch = this.#log.openBatch;
    const words = memtable.wordsOf(ref);
    if (words.getUint8(recordAt) === COLLECTION_RECORD_FORMAT_VERSION) this.#format.allowRecord(words, recordAt);
    if (isFeedBucket(key.bucket)) this.#format.raise(FORMAT_VERSION_WITH_FEEDS);
    const concernsFlush = this.#flushMarks.any || isFlushMarkBucket(key.bucket);
    const stored = concernsFlush ? this.#noteForFlush(ref, key, view, change) : change;
    if (end - recordAt >= MIN_REPLACED_BYTES) this.#logLarge(ref, view, stored, concernsFlush);
    else {
      if (this.#log.open.hasReplaceable) this.#log.open.forget(ref);
      this.#log.append(stored, words, memtable.keyAt(ref), recordAt, end);
    }
    memtable.publish(ref, key, view.ref, batch);
    if (this.#parts.deletedRanges.isActive) this.#noteForListings(ref, key.bucket);
    this.publishedRecords += 1;
    if (stored !== KEY_COUNT_UNCHANGED) {
      this.#parts.counts.count(key.bucket, stored, batch);
      if (this.#parts.slotCounts.any) this.#parts.slotCounts.count(key, stored);
    }
    if (ref !== view.ref && view.end > view.start) this.#parts.compactor.replaced.records += 1;
    if (view.from >= RECORD_FROM_FROZEN_MEMTABLE) this.#parts.compactor.replaced.add(view.end - view.start);
    // Evict the key from the record cache even if the read before this write reported the key as absent. That read may
    // have skipped the cache, and the cache can still hold a tombstone that compaction has dropped from the tables.
    const mayBeCached = view.from >= RECORD_FROM_RECORD_CACHE || view.from === RECORD_NOT_FOUND;
    if (mayBeCached && this.#parts.records.count > 0) this.#parts.records.remove(key, key.hash);
    this.liveBytes?.published(memtable, ref, key, change, oldBytes ?? view.end - view.start);
  }

  /**
   * A batch is durable as a whole, so it needs only the last version of a record that is overwritten in place. That
   * spares the disk most writes to a busy HyperLogLog or bitmap. Replication reads the batch, and needs every version.
   */
  #logLarge(ref: number, view: RecordView, change: number, concernsFlush: boolean): void {
    if (this.#source !== 0) return this.#logAsCopy(ref, change);
    const { memtable } = this;
    const log = this.#log;
    const [words, recordAt] = [memtable.wordsOf(ref), memtable.recordAt(ref)];
    const end = recordAt + memtable.recordBytes(ref);
    const isString = winningSiblingType(memtable.bytesOf(ref), recordAt) === STRING;
    // A part of a large batch may be on disk already.
    const mayReplace =
      isString && !concernsFlush && this.#parts.pending.agreedBatch === undefined && !log.hasLargeBatch;
    const isOverwrite = ref === view.ref && change === KEY_COUNT_UNCHANGED;
    if (mayReplace && isOverwrite && log.open.replace(ref, words, recordAt, end)) return;
    if (mayReplace) log.open.rememberNext(ref);
    else log.open.forget(ref);
    log.append(change, words, memtable.keyAt(ref), recordAt, end);
  }

  #logAsCopy(ref: number, change: number): void {
    const { memtable } = this;
    const source = this.#source;
    this.#source = 0;
    const copy = encodeCopy(memtable, ref, source, this.#sourceStamp);
    this.#format.raise(FORMAT_VERSION_OF_RELEASE_0_7);
    // The earlier entries of both keys become final, because recovery reads the source at this point.
    this.#log.open.forget(source);
    this.#log.open.forget(ref);
    this.#log.admitEntry().appendCopy(change, memtable.wordsOf(ref), memtable.keyAt(ref), memtable.recordAt(ref), copy);
    memtable.copies.add(ref);
  }

  /** Call for each write that may give a key a value. An overwrite does so only if a flush has hidden the old one. */
  #noteForListings(ref: number, bucket: number): void {
    const { memtable } = this;
    const [bytes, recordAt] = [memtable.bytesOf(ref), memtable.recordAt(ref)];
    if (isFlushMarkBucket(bucket)) this.#parts.deletedRanges.clear();
    else if (bucket < FIRST_COLLECTION_PAGE_BUCKET && !isSoleTombstone(bytes, recordAt))
      this.#parts.deletedRanges.onValueWritten(bytes, memtable.keyAt(ref), recordAt);
  }

  /**
   * Returns the change in the number of stored values. It differs from `change` if the write replaces a value that a
   * flush mark hides, because that value is still counted.
   */
  #noteForFlush(ref: number, key: EngineKey, view: RecordView, change: number): number {
    if (view.from === RECORD_NOT_FOUND && view.hiddenBytes > 0) {
      this.#parts.compactor.replaced.records += 1;
      if (view.ref === 0) this.#parts.compactor.replaced.add(view.hiddenBytes);
    }
    return this.#flushMarks.onWrite(key, view, this.memtable.bytesOf(ref), this.memtable.recordAt(ref), change);
  }

  /**
   * Patches the record at `ref`, which must be its key's newest entry in the active memtable. Returns `false` and
   * changes nothing if that record is not the patch's base.
   */
  patch(ref: number, patch: RecordPatchView): boolean {
    const memtable = this.memtable;
    const words = memtable.wordsOf(ref);
    const recordAt = memtable.recordAt(ref);
    if (!patch.fits(words, recordAt, recordAt + memtable.recordBytes(ref))) return false;
    if (this.#log.open.hasReplaceable) this.#log.open.forget(ref);
    this.#log.admitEntry().appendPatch(words, memtable.keyAt(ref), recordAt, patch);
    this.liveBytes?.beforePatch(memtable, ref);
    const patched = memtable.patch(ref, patch, this.#log.openBatch);
    if (this.#parts.deletedRanges.isActive)
      this.#noteForListings(patched, readBucketFromKeyPrefix(memtable.bytesOf(patched), memtable.keyAt(patched)));
    if (patched !== ref) this.#parts.compactor.replaced.records += 1;
    this.publishedRecords += 1;
    this.liveBytes?.patched(memtable, patched, patch.sizeBytes);
    return true;
  }
}
