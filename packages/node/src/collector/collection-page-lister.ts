/**
 * Lists the remaining pages of deleted collections. Opening a cursor is expensive, so one cursor serves many
 * collections, for as long as nothing but their frees is written.
 */
import { DamageError } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { Engine } from '@torc/storage/engine';
import { collectionPageBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import {
  encodedPageKey,
  keyAfterCollectionPages,
  pageNumberOfKey,
  PageKey,
  keyRangeOfCollectionPages,
} from '../store/collections/page-key.ts';
import { isCursorKeyBelowUpperBound } from '../store/ranges.ts';
import { RecordWalk } from '../store/record-walk.ts';

/** Records read for one list. It bounds the entry that frees them to about 25 KiB. */
const LISTED_RECORDS = 256;

export interface CollectionPageList {
  readonly pages: readonly { readonly number: number; readonly storedBytes: number }[];
  /** The number at which the next list begins, or `undefined` if this list is the last. */
  readonly nextPage: number | undefined;
}

export class CollectionPageLister {
  readonly #engine: Engine;
  readonly #key = new PageKey();
  #open: { readonly db: number; readonly view: Snapshot; readonly walk: RecordWalk } | undefined;
  /** The open view is current while `Engine.publishedRecords` has this value. */
  #currentAt = 0;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  /** Lists pages from number `first` on, as they are at the time of the call. Call it once per id until `close`. */
  async list(db: number, id: CollectionId, first: number): Promise<CollectionPageList> {
    try {
      return await this.#listWith(this.#walkOf(db), db, id, first);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
    }
    // The shared cursor reads beyond the last page, so the damage may belong to the next collection.
    this.close();
    const view = this.#engine.snapshots.takeUncommitted();
    try {
      return await this.#listWith(new RecordWalk(this.#engine, view, keyRangeOfCollectionPages(db, id)), db, id, first);
    } finally {
      view.close();
    }
  }

  async #listWith(walk: RecordWalk, db: number, id: CollectionId, first: number): Promise<CollectionPageList> {
    const key = this.#key.aim(db, id, first);
    const end = keyAfterCollectionPages(key);
    const pages = [];
    let more = await walk.seek(encodedPageKey(key));
    for (let left = LISTED_RECORDS; more && isCursorKeyBelowUpperBound(walk.cursor, end); left -= 1) {
      const number = pageNumberOfKey(walk.key);
      if (left === 0) return { pages, nextPage: number };
      const { recordBytes, recordStart, recordEnd } = walk.cursor;
      if (!winningSiblingIsTombstone(recordBytes, recordStart))
        pages.push({ number, storedBytes: recordEnd - recordStart });
      more = walk.nextNow() ?? (await walk.next());
    }
    return { pages, nextPage: undefined };
  }

  /** Reports writes that have freed listed pages. They do not affect the lists of other collections. */
  freed(count: number): void {
    this.#currentAt += count;
  }

  close(): void {
    this.#open?.view.close();
    this.#open = undefined;
  }

  #walkOf(db: number): RecordWalk {
    const engine = this.#engine;
    if (this.#open?.db === db && this.#currentAt === engine.publishedRecords) return this.#open.walk;
    this.close();
    const view = engine.snapshots.takeUncommitted();
    this.#open = { db, view, walk: new RecordWalk(engine, view, keyRangeOfBucket(collectionPageBucketOf(db))) };
    this.#currentAt = engine.publishedRecords;
    return this.#open.walk;
  }
}
