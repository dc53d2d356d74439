/** Reads and writes the pages of collections in the storage engine. A page is a record with a single version. */
import { ByteRange } from '@torc/base/byte-range';
import { copyBytes, copyBetweenDataViews } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import { RECORD_HEADER_BYTES, VERSION_VECTOR_INTERVAL_BYTES } from '@torc/base/record/codec';
import { writeRecordHeaderForNewKey } from '@torc/base/record/in-place';
import {
  recordSizeAfterBlindWrite,
  type BlindWriteMetadata,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import {
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
  type CollectionId,
  type PageMemoryReleaseCounter,
} from '@torc/collections/pages/page-store';
import { ABSENT_RECORD } from '@torc/storage/absent-record';
import { KEY_COUNT_INCREMENT, KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from '@torc/storage/commit-log/entry';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { RunSizeMeter } from '../../memory/run-size-meter.ts';
import type { RunningCommand } from '../running-command.ts';
import { PageLookupCache } from './page-lookup-cache.ts';
import { PageKey, type PageRange } from './page-key.ts';
import type { InPlaceRecordPatcher } from './in-place-record-patcher.ts';

/** A buffered change of one page. */
export interface PageWrite {
  readonly db: number;
  readonly id: CollectionId;
  readonly number: number;
  /** Undefined if the page is freed. */
  readonly draft: UncommittedPageDraft | undefined;
  /** The size of the stored page, which may be an estimate, or -1 if the page is new. */
  readonly storedBytes: number;
}

interface CurrentCommand {
  readonly running: RunningCommand;
  readonly runSize: RunSizeMeter;
}

/** The size of a page's record without the page. */
const METADATA_BYTES: number = RECORD_HEADER_BYTES + VERSION_VECTOR_INTERVAL_BYTES;

const SLAB_BYTES: number = 64 * 1024;

export class StoredPages {
  /** Number of pages that commands have looked up in the engine. */
  lookups = 0;
  freedCount = 0;
  /** Changes when heads and pages that were read without a copy become invalid. */
  readonly releases: PageMemoryReleaseCounter;
  readonly #engine: Engine;
  readonly #running: RunningCommand;
  readonly #runSize: RunSizeMeter;
  readonly #patcher: InPlaceRecordPatcher;
  readonly #key = new PageKey();
  readonly #entries = new PageLookupCache(this.#key);
  readonly #view = new RecordView();
  readonly #version: BlindWriteMetadata;
  #slab = ByteRange.of(new Uint8Array(0));
  #slabEnd = 0;
  /** Whether the lookup of the page in `#key` has thrown. */
  #hasMissed = false;
  #missedRange: PageRange | undefined;

  constructor(engine: Engine, { running, runSize }: CurrentCommand, patcher: InPlaceRecordPatcher, actor: number) {
    this.#runSize = runSize;
    this.#patcher = patcher;
    this.#engine = engine;
    this.releases = engine.parts.memtables.releases;
    this.#running = running;
    this.#version = {
      actor,
      lineageFloor: 0,
      stamp: 0,
      tombstone: false,
      expiresAtMs: 0,
      id: undefined,
      valueBytes: 0,
      firstStamp: 0,
      type: COLLECTION_PAGE_VALUE_TYPE,
    };
  }

  /**
   * Returns a page's contents, or `undefined` if there is no such page. They are valid until the node's next write or
   * the end of the event-loop turn, or for ever if `mustCopy` is set. Throws `NEEDS_DISK_ERROR` if a disk read is
   * needed.
   */
  read(db: number, id: CollectionId, number: number, mustCopy: boolean): ByteRange | undefined {
    const { memtable } = this.#engine;
    this.lookups += 1;
    if (mustCopy) return this.#readBelow(this.#key.aim(db, id, number), true);
    const ref = this.#entries.find(memtable, db, id, number);
    if (ref === 0) return this.#readBelow(this.#key.current, false);
    const bytes = memtable.bytesOf(ref);
    const start = memtable.recordAt(ref);
    if (winningSiblingType(bytes, start) !== COLLECTION_PAGE_VALUE_TYPE) return undefined;
    const valueAt = winningSiblingValueOffset(bytes, start);
    const valueBytes = winningSiblingValueLength(bytes, start);
    this.#runSize.add(valueBytes);
    return new ByteRange(bytes, memtable.wordsOf(ref), valueAt, valueAt + valueBytes);
  }

  #readBelow(key: EngineKey, mustCopy: boolean): ByteRange | undefined {
    const view = this.#view;
    this.#hasMissed = true;
    const isFound = this.#engine.read(key, view);
    this.#hasMissed = false;
    const { bytes, start } = view;
    if (!isFound || winningSiblingType(bytes, start) !== COLLECTION_PAGE_VALUE_TYPE) return undefined;
    const valueAt = winningSiblingValueOffset(bytes, start);
    const valueEnd = valueAt + winningSiblingValueLength(bytes, start);
    this.#runSize.add(valueEnd - valueAt);
    const words = mustCopy ? undefined : this.#engine.lend(view);
    return words === undefined ? this.copy(bytes, valueAt, valueEnd) : new ByteRange(bytes, words, valueAt, valueEnd);
  }

  /** Returns the key of the page whose lookup has just thrown, if the last lookup did. */
  takeMissed(): EngineKey | undefined {
    const key = this.#hasMissed ? this.#key.copy() : undefined;
    this.#hasMissed = false;
    return key;
  }

  /** See `PageStore.missed`. */
  missedPages(db: number, id: CollectionId, numbers: readonly number[]): void {
    this.#missedRange = this.#hasMissed ? { db, id, numbers } : undefined;
  }

  /** Returns the pages that `missedPages` has reported since the last call. */
  takeMissedRange(): PageRange | undefined {
    const range = this.#missedRange;
    this.#missedRange = undefined;
    if (range !== undefined) this.#hasMissed = false;
    return range;
  }

  /**
   * Frees a stored page that no head can reach. `storedBytes` is the size of its record, except for the owner page, for
   * which it excludes the record's metadata.
   */
  free(db: number, id: CollectionId, number: number, storedBytes: number): void {
    const recordBytes = number === COLLECTION_OWNER_KEY_PAGE_NUMBER ? storedBytes + METADATA_BYTES : storedBytes;
    this.write({ db, id, number, draft: undefined, storedBytes }, 0, recordBytes);
  }

  /**
   * Returns the size of a page that is about to be freed. Eviction needs the exact size, so while live bytes are
   * counted, the page is read. Otherwise this returns the estimate. Throws `NEEDS_DISK_ERROR` if a disk read is needed.
   */
  sizeOf(db: number, id: CollectionId, number: number, estimateBytes: number): number {
    if (!this.#engine.reportsLiveBytes) return estimateBytes;
    try {
      return this.read(db, id, number, false)?.length ?? estimateBytes;
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      return estimateBytes;
    }
  }

  /** Copies a head or page out of memory that the engine may reuse, such as a cache. Slab memory is never reused. */
  copy(bytes: Uint8Array, start: number, end: number): ByteRange {
    if (end - start > SLAB_BYTES / 8) return ByteRange.of(bytes.slice(start, end));
    if (this.#slabEnd + end - start > this.#slab.end) {
      this.#slab = ByteRange.of(new Uint8Array(SLAB_BYTES));
      this.#slabEnd = 0;
    }
    const at = this.#slabEnd;
    this.#slabEnd += end - start;
    copyBytes(bytes, start, end, this.#slab.bytes, at);
    return new ByteRange(this.#slab.bytes, this.#slab.words, at, this.#slabEnd);
  }

  /** Stores a change. It never reads from disk, so it cannot fail between two pages of a command. */
  write({ db, id, number, draft, storedBytes }: PageWrite, stamp: number, recordBytes?: number): void {
    if (draft === undefined && storedBytes < 0) return;
    const engine = this.#engine;
    const { memtable } = engine;
    const version = this.#version;
    version.stamp = stamp;
    // Even a new page may have a record: the absent one, if a write that created it was rolled back on this replica.
    const found = this.#entries.find(memtable, db, id, number);
    if (found !== 0 && draft !== undefined && this.#patcher.write(found, draft, version)) return;
    const key = found === 0 ? this.#key.current : this.#key.aim(db, id, number);
    const view = this.#view;
    const oldBytes = recordBytes ?? storedBytes + METADATA_BYTES;
    view.assume(found, Math.max(storedBytes, 0));
    if (draft === undefined) {
      const ref = engine.writer.stage(key, view, ABSENT_RECORD.length, false);
      copyBytes(ABSENT_RECORD, 0, ABSENT_RECORD.length, memtable.bytesOf(ref), memtable.recordAt(ref));
      this.freedCount += 1;
      return this.#publish(ref, key, KEY_COUNT_DECREMENT, oldBytes);
    }
    const content = draft.content();
    version.valueBytes = content.end - content.start;
    // A draft without splices still points at its base, which may be this very entry. It is then copied onto itself.
    const ref = engine.writer.stage(key, view, recordSizeAfterBlindWrite(1, version), true);
    const words = memtable.wordsOf(ref);
    const valueAt = writeRecordHeaderForNewKey(words, memtable.recordAt(ref), version);
    copyBetweenDataViews(content.words, content.start, content.end, words, valueAt);
    this.#publish(ref, key, storedBytes < 0 ? KEY_COUNT_INCREMENT : KEY_COUNT_UNCHANGED, oldBytes);
  }

  /** Syncs the pages that have been stored so far. Only a planted bug does this. */
  commitNow(): void {
    this.#engine.commitNow();
  }

  #publish(ref: number, key: EngineKey, change: number, oldBytes: number): void {
    const engine = this.#engine;
    if (this.#running.isActive) this.#running.wrote(key.end - key.start + engine.memtable.recordBytes(ref));
    engine.writer.publish(ref, key, this.#view, change, oldBytes);
  }
}
