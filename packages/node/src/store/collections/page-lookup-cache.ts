/**
 * Finds pages in the active memtable. It remembers where it has found them, because building and hashing a page's key
 * is most of the cost of a lookup. A remembered entry is verified before each use.
 */
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { Memtable } from '@torc/storage/memtable/memtable';
import { isKeyOfPage, type PageKey } from './page-key.ts';

const SLOTS: number = 1 << 15;

export class PageLookupCache {
  /** Indexed by page number plus an offset for each collection, so the pages of one collection rarely collide. */
  readonly #refs = new Uint32Array(SLOTS);
  readonly #key: PageKey;
  #memtable: Memtable | undefined;

  constructor(key: PageKey) {
    this.#key = key;
  }

  /** Returns the address of the page's newest entry. If there is none, sets the key to the page's and returns 0. */
  find(memtable: Memtable, db: number, id: CollectionId, number: number): number {
    if (memtable !== this.#memtable) {
      this.#memtable = memtable;
      this.#refs.fill(0);
    }
    const slot = (Math.imul(id.stamp | 0, 0x9e3779b1) + number) & (SLOTS - 1);
    const ref = this.#refs[slot] as number;
    const isNewest = ref !== 0 && memtable.isNewest(ref);
    if (isNewest && isKeyOfPage(memtable.wordsOf(ref), memtable.keyAt(ref), db, id, number)) return ref;
    return (this.#refs[slot] = memtable.find(this.#key.aim(db, id, number)));
  }
}
