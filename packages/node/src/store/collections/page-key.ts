/**
 * The engine key of a page: the page bucket of its database, the position of its collection, and then
 *
 *     u32 actor | u64 stamp | u48 page number
 *
 * All are big-endian, so the pages of one collection form a key range that begins with its owner page.
 */
import { wordsOf } from '@torc/base/bytes';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { EngineKey, pageBucketOf } from '@torc/storage/key';

const PAGE_KEY_BYTES = 18;
const TWO_32 = 4294967296;

/** A reusable key. */
export class PageKey {
  readonly #key = new EngineKey();
  readonly #words: DataView;

  constructor() {
    this.#key.bytes = new Uint8Array(PAGE_KEY_BYTES);
    this.#key.end = PAGE_KEY_BYTES;
    this.#words = wordsOf(this.#key.bytes);
  }

  /** The result is valid until the next call. */
  aim(db: number, { position, actor, stamp }: CollectionId, number: number): EngineKey {
    const key = this.#key;
    const words = this.#words;
    words.setUint32(0, actor);
    words.setUint32(4, (stamp / TWO_32) >>> 0);
    words.setUint32(8, stamp >>> 0);
    words.setUint16(12, (number / TWO_32) | 0);
    words.setUint32(14, number >>> 0);
    key.bucket = pageBucketOf(db);
    key.position = position;
    key.hash = -1;
    return key;
  }

  /** Returns a copy of the last result of `aim`. */
  copy(): EngineKey {
    const copy = new EngineKey();
    copy.copyFrom(this.#key);
    copy.bytes = copy.bytes.slice();
    return copy;
  }
}
