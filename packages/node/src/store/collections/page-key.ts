/**
 * The engine key of a page: the page bucket of its database, the position of its collection, and then
 *
 *     u32 actor | u64 stamp | u48 page number
 *
 * All are big-endian, so the pages of one collection form a key range that begins with its owner page.
 */
import { readU32BigEndian, dataViewOf } from '@torc/base/bytes';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { EngineKey, KEY_PREFIX_BYTES, type KeyRange, collectionPageBucketOf, writeKeyPrefix } from '@torc/storage/key';

const PAGE_KEY_BYTES = 18;
const NUMBER_AT = 12;
const TWO_32 = 4294967296;

/** A reusable key. */
export class PageKey {
  /** The last result of `aim`. */
  readonly current: EngineKey = new EngineKey();
  /** The same key, with its bucket and position. */
  readonly #encoded: DataView;

  constructor() {
    const key = this.current;
    key.bytes = new Uint8Array(KEY_PREFIX_BYTES + PAGE_KEY_BYTES);
    key.start = KEY_PREFIX_BYTES;
    key.end = key.bytes.length;
    this.#encoded = dataViewOf(key.bytes);
  }

  /** The result is valid until the next call. */
  aim(db: number, { position, actor, stamp }: CollectionId, number: number): EngineKey {
    const key = this.current;
    const encoded = this.#encoded;
    key.bucket = collectionPageBucketOf(db);
    key.position = position;
    key.hash = -1;
    encoded.setUint16(0, key.bucket);
    encoded.setUint32(2, position);
    encoded.setUint32(KEY_PREFIX_BYTES, actor);
    encoded.setUint32(KEY_PREFIX_BYTES + 4, (stamp / TWO_32) >>> 0);
    encoded.setUint32(KEY_PREFIX_BYTES + 8, stamp >>> 0);
    encoded.setUint16(KEY_PREFIX_BYTES + NUMBER_AT, (number / TWO_32) | 0);
    encoded.setUint32(KEY_PREFIX_BYTES + NUMBER_AT + 2, number >>> 0);
    return key;
  }

  /** Returns a copy of the last result of `aim`. */
  copy(): EngineKey {
    const copy = new EngineKey();
    copy.copyFrom(this.current);
    copy.bytes = copy.bytes.slice();
    return copy;
  }
}

/** Whether the encoded page key at offset `at`, which begins with its bucket and position, names this page. */
export function isKeyOfPage(words: DataView, at: number, db: number, id: CollectionId, number: number): boolean {
  const idAt = at + KEY_PREFIX_BYTES;
  return (
    words.getUint16(idAt + NUMBER_AT) * TWO_32 + words.getUint32(idAt + NUMBER_AT + 2) === number &&
    words.getUint32(idAt + 4) * TWO_32 + words.getUint32(idAt + 8) === id.stamp &&
    words.getUint32(idAt) === id.actor &&
    words.getUint32(at + 2) === id.position &&
    words.getUint16(at) === collectionPageBucketOf(db)
  );
}

export function collectionIdOfPage({ position, bytes, start }: EngineKey): CollectionId {
  const stamp = readU32BigEndian(bytes, start + 4) * TWO_32 + readU32BigEndian(bytes, start + 8);
  return { position, actor: readU32BigEndian(bytes, start), stamp };
}

export function pageNumberOfKey({ bytes, start }: EngineKey): number {
  const at = start + NUMBER_AT;
  return (readU32BigEndian(bytes, at) >>> 16) * TWO_32 + readU32BigEndian(bytes, at + 2);
}

/** Returns a page's key with its bucket and position, as a cursor takes it. `extraBytes` zeros follow. */
export function encodedPageKey({ bucket, position, bytes, start }: EngineKey, extraBytes = 0): Uint8Array {
  const encoded = new Uint8Array(KEY_PREFIX_BYTES + PAGE_KEY_BYTES + extraBytes);
  writeKeyPrefix(encoded, 0, bucket, position);
  for (let at = 0; at < PAGE_KEY_BYTES; at += 1) encoded[KEY_PREFIX_BYTES + at] = bytes[start + at] as number;
  return encoded;
}

/** Returns an encoded key above all pages of this page's collection, and below those of the next collection. */
export function keyAfterCollectionPages(page: EngineKey): Uint8Array {
  return encodedPageKey(page, 1).fill(0xff, KEY_PREFIX_BYTES + NUMBER_AT);
}

/** Returns the key range of all pages of a collection. */
export function keyRangeOfCollectionPages(db: number, id: CollectionId): KeyRange {
  const first = new PageKey().aim(db, id, 0);
  return { from: encodedPageKey(first), to: keyAfterCollectionPages(first) };
}

/** The pages that hold a range of a string. */
export interface PageRange {
  readonly db: number;
  readonly id: CollectionId;
  readonly numbers: readonly number[];
}

export function keysOfPageRange(range: PageRange | undefined): EngineKey[] {
  return range?.numbers.map((number) => new PageKey().aim(range.db, range.id, number)) ?? [];
}
