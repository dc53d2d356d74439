/** The page changes that a write set has buffered. */
import type { UncommittedPageDraft } from '@torc/collections/pages/draft';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { PageWrite } from './stored-pages.ts';

interface PendingPage extends PageWrite {
  /** The write set's size just before this change was added. */
  readonly savepoint: number;
  /**
   * An upper bound on the commit log bytes of this change and the earlier ones that it leaves in force. The growth by
   * splices, which the journal counts, must be added.
   */
  readonly logBytes: number;
  /** The running total of the bytes that replaced changes would have taken. */
  readonly replacedBytes: number;
  /** The change of the same page that this one replaces. */
  readonly previous: PendingPage | undefined;
  /** The most recent earlier change of a page with the same hash. Set only while there is an index. */
  collision: PendingPage | undefined;
  isReplaced: boolean;
}

/** The bytes that a page's log entry needs besides its contents: entry header, key and record header. */
const PAGE_ENTRY_BYTES = 84;

/** Up to this many changes, a linear search is cheaper than an index. */
const MAX_SEARCHED = 16;

export class PendingPageWrites {
  readonly all: PendingPage[] = [];
  /** The latest change for each result of `hashOf`. */
  #index: Map<number, PendingPage> | undefined;

  get logBytes(): number {
    const { all } = this;
    return all.length === 0 ? 0 : (all[all.length - 1] as PendingPage).logBytes;
  }

  get replacedBytes(): number {
    return this.all.at(-1)?.replacedBytes ?? 0;
  }

  /** Returns the latest change of a page. */
  find(id: CollectionId, number: number): PendingPage | undefined {
    if (this.#index !== undefined) {
      let page = this.#index.get(hashOf(id, number));
      while (page !== undefined && !(page.number === number && isSameId(page.id, id))) page = page.collision;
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
    draft: UncommittedPageDraft | undefined,
    storedBytes: number,
    savepoint: number,
  ): void {
    // Only a page that is freed can have an earlier change.
    const previous = draft === undefined ? this.find(id, number) : undefined;
    if (previous !== undefined) previous.isReplaced = true;
    const replacedBytes = previous === undefined ? 0 : entryBytesOf(previous.draft);
    const page: PendingPage = {
      db,
      id,
      number,
      draft,
      storedBytes: previous?.storedBytes ?? storedBytes,
      savepoint,
      logBytes: this.logBytes - replacedBytes + entryBytesOf(draft),
      replacedBytes: this.replacedBytes + replacedBytes,
      previous,
      collision: undefined,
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
      const hash = hashOf(page.id, page.number);
      if (page.collision === undefined) this.#index?.delete(hash);
      else this.#index?.set(hash, page.collision);
    }
  }
}

function addToIndex(index: Map<number, PendingPage>, page: PendingPage): void {
  const hash = hashOf(page.id, page.number);
  page.collision = index.get(hash);
  index.set(hash, page);
}

/** Every collection numbers its pages from 0, so the id must be part of the hash. */
function hashOf({ stamp }: CollectionId, number: number): number {
  return (Math.imul(stamp | 0, 0x9e3779b1) + number) | 0;
}

function entryBytesOf(draft: UncommittedPageDraft | undefined): number {
  return PAGE_ENTRY_BYTES + (draft?.sizeBytes ?? 0);
}

function isSameId(a: CollectionId, b: CollectionId): boolean {
  return a === b || (a.stamp === b.stamp && a.actor === b.actor);
}
