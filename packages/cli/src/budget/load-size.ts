/**
 * Estimates the bytes with which the keys of an import or a restore count against a budget. The overheads approximate
 * those of the stored formats (`docs/internals/formats/collection.md`).
 */
import type { CollectionItemsEvent, CollectionType } from '@torc/rdb/events';
import { sumBy } from '../sum-by.ts';

/** An estimate may be too high or too low by this factor, mainly because pages are between half full and full. */
export const ESTIMATE_TOLERANCE = 1.25;

const RECORD_BYTES = 52;
const HEAD_BYTES: Readonly<Record<CollectionType, number>> = {
  list: 32,
  set: 33,
  zset: 42,
  hash: 58,
  stream: 90,
  json: 32,
};
const ITEM_BYTES = { element: 8, score: 16, fieldExpiry: 40, entry: 23, entryString: 2, group: 50, pending: 90 };
/** A larger collection has pages, and a larger sorted set stores each member twice. */
const MAX_INLINE_BYTES = 2048;
const PAGED_FACTOR = 1.15;

export interface MeasuredCollection {
  readonly db: number;
  readonly name: Uint8Array;
  readonly type: CollectionType;
  /** The sum of `storedBytesOf` over its content. */
  itemBytes: number;
}

export class LoadSize {
  /** The estimate for each database of the target. */
  readonly bytes: Map<number, number> = new Map();
  #isFrozen = false;

  /** Adds a string, or a collection's head or page. `sizeBytes` is the length of its key and value. */
  addRecord(db: number, sizeBytes: number): void {
    if (!this.#isFrozen) this.bytes.set(db, (this.bytes.get(db) ?? 0) + RECORD_BYTES + sizeBytes);
  }

  addCollection({ db, name, type, itemBytes }: MeasuredCollection): void {
    const factor = itemBytes <= MAX_INLINE_BYTES || type === 'json' ? 1 : PAGED_FACTOR * (type === 'zset' ? 2 : 1);
    this.addRecord(db, name.length + HEAD_BYTES[type] + factor * itemBytes);
  }

  /** Ignores all further additions. */
  freeze(): void {
    this.#isFrozen = true;
  }
}

export function storedBytesOf(event: CollectionItemsEvent): number {
  switch (event.kind) {
    case 'elements':
      return sumBy(event.elements, ({ length }) => ITEM_BYTES.element + length);
    case 'document':
      return ITEM_BYTES.element + event.bytes.length;
    case 'fields':
      return sumBy(event.fields, ({ field, value, expiresAtMs }) => {
        const expiryBytes = expiresAtMs === undefined ? 0 : ITEM_BYTES.fieldExpiry + field.length;
        return ITEM_BYTES.element + field.length + value.length + expiryBytes;
      });
    case 'scores':
      return sumBy(event.members, ({ member }) => ITEM_BYTES.score + member.length);
    case 'entries':
      return sumBy(
        event.entries,
        ({ strings }) => ITEM_BYTES.entry + sumBy(strings, ({ length }) => ITEM_BYTES.entryString + length),
      );
    case 'pending':
      return ITEM_BYTES.pending * event.entries.length;
    case 'group':
    case 'consumer':
      return ITEM_BYTES.group + event.name.length;
    case 'stream-state':
      return 0;
  }
}
