/**
 * The collections that may have pages to free, for the collector (`collector/collector.ts`). An entry is only a
 * suggestion: the write that added it may be dropped or rolled back, and RENAME adds a collection that lives on.
 */
import { winningSiblingType, winningSiblingValueOffset } from '@torc/base/record/encoded-record';
import { COLLECTION_PAGE_VALUE_TYPE, STRING, type ValueType } from '@torc/base/record/value-type';
import { readCollectionId, readCollectionIdTimestamp } from '@torc/collections/pages/head';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { RecordView } from '@torc/storage/read/record-view';
import type { ValueVersionToWrite } from '../views.ts';

export interface GarbageEntry {
  readonly db: number;
  readonly id: CollectionId;
  /** How far the collector has freed the pages. It holds only in that term, and until a batch is rolled back. */
  progress?: { readonly nextPage: number; readonly term: object; readonly refusedBatches: number };
  /** Set once a search has proved that no head has the id, because the owner page cannot be read. */
  hasNoHead?: boolean;
}

export class GarbageQueue {
  capacity = 65_536;
  /** Whether an entry was dropped for lack of room. The collector clears this flag when it schedules a sweep. */
  hasOverflowed = false;
  /** The number of pages that commands have created. The collector frees at least as fast while it has work. */
  createdPages = 0;
  /** Called in the middle of a write, so it must not read or write records. */
  onAdd: () => void = () => {};
  /** Called, like `onAdd`, when a collection gets its first page. */
  onNewId: () => void = () => {};
  #entries = new Map<string, GarbageEntry>();
  #takenCount = 0;

  /** Includes the entries that `takeAll` has yet to yield. */
  get size(): number {
    return this.#entries.size + this.#takenCount;
  }

  add(db: number, id: CollectionId): void {
    const name = nameOf(db, id);
    if (this.#entries.has(name)) return;
    if (this.size < this.capacity) this.#entries.set(name, { db, id });
    else this.hasOverflowed = true;
    this.onAdd();
  }

  /** Call before the record `old` is replaced. `next` is the new version, if the caller knows it. */
  replaces(db: number, { bytes, start }: RecordView, next?: ValueVersionToWrite): void {
    if (!isCollectionValueType(winningSiblingType(bytes, start))) return;
    const headAt = winningSiblingValueOffset(bytes, start);
    const keepsId =
      next !== undefined &&
      isCollectionValueType(next.type) &&
      readCollectionIdTimestamp(next.bytes, next.valueStart) === readCollectionIdTimestamp(bytes, headAt);
    if (!keepsId) this.addHead(db, bytes, headAt);
  }

  /** Adds the collection whose head begins at `at`, if it has pages. */
  addHead(db: number, bytes: Uint8Array, at: number): void {
    const id = readCollectionId(bytes, at);
    if (id !== undefined) this.add(db, id);
  }

  /** Removes and yields the present entries, oldest first. Entries that are added meanwhile stay. */
  *takeAll(): Generator<GarbageEntry> {
    const taken = this.#entries;
    this.#entries = new Map();
    this.#takenCount = taken.size;
    try {
      for (const garbage of taken.values()) {
        yield garbage;
        this.#takenCount -= 1;
      }
    } finally {
      this.#takenCount = 0;
    }
  }

  /** Returns an unfinished entry to the queue. */
  putBack(garbage: GarbageEntry): void {
    this.#entries.set(nameOf(garbage.db, garbage.id), garbage);
  }
}

export function isCollectionValueType(type: ValueType): boolean {
  return type !== STRING && type !== COLLECTION_PAGE_VALUE_TYPE;
}

function nameOf(db: number, { actor, stamp }: CollectionId): string {
  return `${db}/${actor}/${stamp}`;
}
