/**
 * Opens a collection in a snapshot, for reading. A tree is traversed synchronously, so a page that is not cached blocks
 * until it is read, as it does in a long run. The caller must pause often.
 */
import { ByteRange } from '@torc/base/byte-range';
import { compareBytes } from '@torc/base/bytes';
import {
  winningSiblingIsTombstone,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import type { ValueType } from '@torc/base/record/value-type';
import { Collection } from '@torc/collections/collection';
import { type CollectionId, NO_OP_PAGE_MEMORY_RELEASE_COUNTER } from '@torc/collections/pages/page-store';
import { DEFAULT_TREE_SIZE_LIMITS } from '@torc/collections/pages/tree-size-limits';
import { CollectionStore, type PageReader } from '@torc/node/store/collections/collection-store';
import { encodedPageKey, keyRangeOfCollectionPages, PageKey } from '@torc/node/store/collections/page-key';
import { CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ, type Cursor } from '@torc/storage/cursor';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';

/** The number of recent pages that are kept, because every seek reads the upper levels of a tree again. */
const MAX_KEPT_PAGES = 256;

export interface StoredHead {
  readonly key: EngineKey;
  readonly type: ValueType;
  readonly value: Uint8Array;
}

/** The bytes of the key and of the head must not change while the collection is in use. */
export function openCollectionInSnapshot(engine: Engine, snapshot: Snapshot, head: StoredHead): Collection {
  const record = { key: head.key, type: head.type, expiresAtMs: 0, isNew: false };
  const store = new CollectionStore(new SnapshotPages(engine, snapshot), undefined, record);
  return new Collection(store, ByteRange.of(head.value), false);
}

export function copyOfValue({ recordBytes, recordStart }: Cursor): Uint8Array {
  const start = winningSiblingValueOffset(recordBytes, recordStart);
  return new Uint8Array(recordBytes.subarray(start, start + winningSiblingValueLength(recordBytes, recordStart)));
}

/** The pages of one collection. */
class SnapshotPages implements PageReader {
  readonly treeSizes = DEFAULT_TREE_SIZE_LIMITS;
  readonly releases = NO_OP_PAGE_MEMORY_RELEASE_COUNTER;
  readonly #engine: Engine;
  readonly #snapshot: Snapshot;
  readonly #kept = new Map<number, ByteRange>();
  #cursor: Cursor | undefined;

  constructor(engine: Engine, snapshot: Snapshot) {
    this.#engine = engine;
    this.#snapshot = snapshot;
  }

  readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    const page = this.#kept.get(number) ?? this.#load(db, id, number);
    if (this.#kept.size >= MAX_KEPT_PAGES) this.#kept.clear();
    if (page !== undefined) this.#kept.set(number, page);
    return page;
  }

  #load(db: number, id: CollectionId, number: number): ByteRange | undefined {
    const { blocks } = this.#engine.parts;
    const cursor = (this.#cursor ??= this.#snapshot.cursor(keyRangeOfCollectionPages(db, id), blocks.uncached));
    const key = encodedPageKey(new PageKey().aim(db, id, number));
    let code = cursor.seek(key, 0, key.length);
    for (; code === CURSOR_NEEDS_DISK_READ; code = cursor.seek(key, 0, key.length)) {
      if (cursor.wants !== undefined) cursor.provide(blocks.loadOwned(cursor.wants));
    }
    if (code !== CURSOR_AT_ENTRY) return undefined;
    if (compareBytes(cursor.keyBytes, cursor.keyStart, cursor.keyEnd, key, 0, key.length) !== 0) return undefined;
    if (winningSiblingIsTombstone(cursor.recordBytes, cursor.recordStart)) return undefined;
    return ByteRange.of(copyOfValue(cursor));
  }
}
