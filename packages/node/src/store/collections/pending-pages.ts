/** The page changes that a write set has buffered. */
import type { Draft } from '@torc/collections/pages/draft';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { PageWrite } from './stored-pages.ts';

interface PendingPage extends PageWrite {
  /** The write set's size just before this change was added. */
  readonly savepoint: number;
  /** An upper bound on the commit log bytes of this change and all earlier ones, without later splices. */
  readonly logBytes: number;
  /** The change of the same page that this one replaces. */
  readonly previous: PendingPage | undefined;
  /** The most recent earlier change of a page with the same number. Set only while there is an index. */
  sameNumber: PendingPage | undefined;
  isReplaced: boolean;
}

/** The bytes that a page's log entry needs besides its contents: entry header, key and record header. */
const PAGE_ENTRY_BYTES = 84;

/** Up to this many changes, a linear search is cheaper than an index. */
const MAX_SEARCHED = 16;

export class PendingPages {
  readonly all: PendingPage[] = [];
  /** The latest change for each page number. */
  #index: Map<number, PendingPage> | undefined;

  get logBytes(): number {
    const { all } = this;
    return all.length === 0 ? 0 : (all[all.length - 1] as PendingPage).logBytes;
  }

  /** Returns the latest change of a page. */
  find(id: CollectionId, number: number): PendingPage | undefined {
    if (this.#index !== undefined) {
      let page = this.#index.get(number);
      while (page !== undefined && !isSameId(page.id, id)) page = page.sameNumber;
      return page;
    }
    for (let at = this.all.length - 1; at >= 0; at -= 1) {
      const page = this.all[at] as PendingPage;
      if (page.number === number && isSameId(page.id, id)) return page;
    }
    return undefined;
  }

  add(
    db: number,
    id: CollectionId,
    number: number,
    draft: Draft | undefined,
    storedBytes: number,
    savepoint: number,
  ): void {
    // Only a page that is freed can have an earlier change.
    const previous = draft === undefined ? this.find(id, number) : undefined;
    if (previous !== undefined) previous.isReplaced = true;
    const page: PendingPage = {
      db,
      id,
      number,
      draft,
      storedBytes: previous?.storedBytes ?? storedBytes,
      savepoint,
      logBytes: this.logBytes + PAGE_ENTRY_BYTES + (draft?.sizeBytes ?? 0),
      previous,
      sameNumber: undefined,
      isReplaced: false,
    };
    this.all.push(page);
    if (this.#index !== undefined) addToIndex(this.#index, page);
    else if (this.all.length > MAX_SEARCHED) {
      this.#index = new Map();
      for (const one of this.all) addToIndex(this.#index, one);
    }
  }

  /** Drops the changes that were added at or after a savepoint. */
  truncate(savepoint: number): void {
    for (let page = this.all.at(-1); page !== undefined && page.savepoint >= savepoint; page = this.all.at(-1)) {
      this.all.pop();
      if (page.previous !== undefined) page.previous.isReplaced = false;
      if (page.sameNumber === undefined) this.#index?.delete(page.number);
      else this.#index?.set(page.number, page.sameNumber);
    }
  }
}

function addToIndex(index: Map<number, PendingPage>, page: PendingPage): void {
  page.sameNumber = index.get(page.number);
  index.set(page.number, page);
}

function isSameId(a: CollectionId, b: CollectionId): boolean {
  return a === b || (a.stamp === b.stamp && a.actor === b.actor);
}
