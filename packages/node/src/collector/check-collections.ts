/** Checks that all collections in a set of records are valid trees, and that every page belongs to one of them. */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { compareBytes } from '@torc/base/bytes';
import {
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE } from '@torc/base/record/value-type';
import { Collection } from '@torc/collections/collection';
import { DamagedCollectionError } from '@torc/collections/pages/damaged-collection-error';
import {
  type CollectionId,
  NO_OP_PAGE_MEMORY_RELEASE_COUNTER,
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
} from '@torc/collections/pages/page-store';
import { DEFAULT_TREE_SIZE_LIMITS } from '@torc/collections/pages/tree-size-limits';
import {
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import { hideFlushedRecords } from '@torc/storage/flush-marks/hiding-cursor';
import { PendingMarks } from '@torc/storage/flush-marks/pending-marks';
import { databaseOfBucket, EngineKey, FIRST_ROW_BUCKET, keyRangeOfBucket } from '@torc/storage/key';
import { cursorOverCurrentData } from '@torc/storage/read/snapshot';
import { CollectionStore, type PageReader } from '../store/collections/collection-store.ts';
import { isCollectionValueType } from '../store/collections/garbage-queue.ts';
import { encodedPageKey, collectionIdOfPage, PageKey } from '../store/collections/page-key.ts';
import { isCursorKeyBelowUpperBound } from '../store/ranges.ts';

/** Records in the order of their engine keys. They must not change during a check. */
export interface SortedRecordSource {
  open(): Cursor;
  /** Reads the block that a cursor is waiting for. */
  provide(cursor: Cursor): void;
}

export interface CollectionIntegrityReport {
  collections: number;
  pages: number;
  /** The collections whose head and pages do not form valid trees. A complete replica never has any. */
  readonly broken: string[];
  /** The pages that no command can reach. There are none once the collector is idle. */
  readonly unreachable: string[];
}

/** Checks a node's current records, including those that are not durable yet. It blocks on the disk. */
export function checkCollections({ parts }: Engine): CollectionIntegrityReport {
  return checkCollectionsInRecords({
    open: () => cursorOverCurrentData(parts, { from: new Uint8Array(0) }),
    provide: (cursor) => cursor.provide(parts.blocks.loadOwned(cursor.wants as BlockRequest)),
  });
}

export function checkCollectionsInRecords(records: SortedRecordSource): CollectionIntegrityReport {
  const provide = (cursor: Cursor): void => records.provide(cursor);
  const marks = new PendingMarks();
  marks.addStored(records.open(), provide);
  // Flushed heads and pages are freed independently of each other.
  return new Check({ open: () => hideFlushedRecords(records.open(), marks.share()), provide }).run();
}

class Check implements PageReader {
  readonly treeSizes = DEFAULT_TREE_SIZE_LIMITS;
  readonly releases = NO_OP_PAGE_MEMORY_RELEASE_COUNTER;
  readonly #records: SortedRecordSource;
  readonly #pageCursor: Cursor;
  readonly #pageKey = new PageKey();
  readonly #report: CollectionIntegrityReport = { collections: 0, pages: 0, broken: [], unreachable: [] };
  /** For each collection, the number of its stored pages minus the number that its head reaches. */
  readonly #surplus = new Map<string, number>();

  constructor(records: SortedRecordSource) {
    this.#records = records;
    this.#pageCursor = records.open();
  }

  run(): CollectionIntegrityReport {
    const cursor = this.#records.open();
    const end = keyRangeOfBucket(FIRST_ROW_BUCKET).from;
    const key = new EngineKey();
    let more = this.#move(cursor, () => cursor.seek(end, 0, 0));
    for (; more && isCursorKeyBelowUpperBound(cursor, end); more = this.#move(cursor, () => cursor.next())) {
      const type = winningSiblingType(cursor.recordBytes, cursor.recordStart);
      key.pointAtEncoded(cursor.keyBytes, cursor.keyStart, cursor.keyEnd);
      if (isCollectionValueType(type)) this.#checkHead(key, cursor);
      if (type !== COLLECTION_PAGE_VALUE_TYPE) continue;
      const name = nameOf(databaseOfBucket(key.bucket), collectionIdOfPage(key));
      this.#surplus.set(name, (this.#surplus.get(name) ?? 0) + 1);
      this.#report.pages += 1;
    }
    for (const [name, count] of this.#surplus) if (count > 0) this.#report.unreachable.push(`${name}: ${count} pages`);
    return this.#report;
  }

  readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    const cursor = this.#pageCursor;
    const key = encodedPageKey(this.#pageKey.aim(db, id, number));
    if (!this.#move(cursor, () => cursor.seek(key, 0, key.length))) return undefined;
    if (compareBytes(cursor.keyBytes, cursor.keyStart, cursor.keyEnd, key, 0, key.length) !== 0) return undefined;
    return winningSiblingIsTombstone(cursor.recordBytes, cursor.recordStart) ? undefined : copyOfValue(cursor);
  }

  #checkHead(found: EngineKey, cursor: Cursor): void {
    const bytes = found.bytes.slice(found.start, found.end);
    const key = new EngineKey().pointAt(found.bucket, bytes, 0, bytes.length);
    const type = winningSiblingType(cursor.recordBytes, cursor.recordStart);
    const store = new CollectionStore(this, undefined, { key, type, expiresAtMs: 0, isNew: false });
    const name = `key ${JSON.stringify(String.fromCharCode(...bytes.subarray(0, 100)))} in database ${key.bucket}`;
    this.#report.collections += 1;
    try {
      const collection = new Collection(store, copyOfValue(cursor), false);
      this.#checkTrees(key, collection);
      if (collection.hasDetached) this.#report.unreachable.push(`${name}: detached subtrees`);
    } catch (error) {
      if (!(error instanceof DamagedCollectionError)) throw error;
      this.#report.broken.push(`${name}: ${error.message}`);
    }
  }

  #checkTrees(key: EngineKey, collection: Collection): void {
    const { head } = collection;
    const name = head.identity && nameOf(key.bucket, head.identity);
    if (name !== undefined) {
      if (this.#surplus.has(name)) throw new DamagedCollectionError('another key has the same pages');
      // The pages of a broken collection are not reported again as unreachable.
      this.#surplus.set(name, Number.NEGATIVE_INFINITY);
      const owner = head.readPage(COLLECTION_OWNER_KEY_PAGE_NUMBER);
      if (compareBytes(owner.bytes, owner.start + 1, owner.end, key.bytes, key.start, key.end) !== 0) {
        throw new DamagedCollectionError('the owner page names another key');
      }
    }
    const reached = new Set([COLLECTION_OWNER_KEY_PAGE_NUMBER]);
    for (const number of collection.pages()) {
      if (reached.has(number)) throw new DamagedCollectionError(`page ${number} is used twice`);
      if (number >= head.nextPage && !head.hasPageMap)
        throw new DamagedCollectionError(`page ${number} has not been allocated`);
      reached.add(number);
    }
    assert(name !== undefined || reached.size === 1, 'a collection without an id cannot read a page');
    if (name !== undefined) this.#surplus.set(name, -reached.size);
  }

  #move(cursor: Cursor, move: () => CursorResultCode): boolean {
    for (;;) {
      const code = move();
      if (code !== CURSOR_NEEDS_DISK_READ) return code === CURSOR_AT_ENTRY;
      if (cursor.wants !== undefined) this.#records.provide(cursor);
    }
  }
}

function copyOfValue({ recordBytes, recordStart }: Cursor): ByteRange {
  const valueAt = winningSiblingValueOffset(recordBytes, recordStart);
  return ByteRange.of(
    new Uint8Array(recordBytes.subarray(valueAt, valueAt + winningSiblingValueLength(recordBytes, recordStart))),
  );
}

function nameOf(db: number, { position, actor, stamp }: CollectionId): string {
  return `collection ${actor}:${stamp} at position ${position} in database ${db}`;
}
