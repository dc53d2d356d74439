/**
 * The pages that a transaction has fetched from one collection, and the choice of those to fetch next.
 *
 * Each miss restarts the command, so the read-ahead grows with the bytes that the abandoned run has read. A scan thus
 * needs a logarithmic number of runs, and a lookup in a huge collection fetches little.
 */
import { ByteRange } from '@torc/base/byte-range';
import type { Page } from '@torc/cluster/transactions/messages';
import type { Collection } from '@torc/collections/collection';
import { childrenOfHead, childrenOfPage } from '@torc/collections/page-references';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { MAX_SLOT_BYTES } from '@torc/node/limits';
import { MAX_UNREQUESTED_BYTES, PAGE_ADDRESS_BYTES } from './grant.ts';
import { LARGE_BYTES } from './limits.ts';
import { HEAD, PageTree } from './page-tree.ts';

/** Reading this much costs about as much as a round trip. */
export const MIN_READ_AHEAD_BYTES: number = 32 * 1024;
const READ_AHEAD_FACTOR = 4;
const TYPICAL_PAGE_BYTES = 768;

export interface AcquiredPage {
  readonly content: ByteRange | undefined;
  /** Whether it counts towards the limit on reads. */
  isUsed: boolean;
  /** The number of fetches before its last read. Further reads until the next fetch do not widen the read-ahead. */
  readAtFetch: number;
}

export class AcquiredPages {
  readonly db: number;
  readonly id: CollectionId;
  /** The size of the fetched pages with their addresses. A copy takes at least that much in an intent. */
  sizeBytes = 0;
  /** Whether the command copies the whole collection into one slot, as RENAME and COPY do. */
  willBeCopied = false;
  /** The pages that the command has missed since the last fetch. */
  readonly missed: Set<number> = new Set();
  readonly #openHead: () => Collection;
  readonly #pages = new Map<number, AcquiredPage>();
  /** Built at the first read-ahead, which most commands do not need. */
  #tree: PageTree | undefined;
  #notInTree: number[] = [];
  #readBytes = 0;
  #aheadBytes = 0;
  #aheadFrom = 0;
  #fetchCount = 0;

  constructor(db: number, id: CollectionId, openHead: () => Collection) {
    this.db = db;
    this.id = id;
    this.#openHead = openHead;
  }

  read(number: number): AcquiredPage | undefined {
    const page = this.#pages.get(number);
    if (page === undefined || page.readAtFetch === this.#fetchCount) return page;
    page.readAtFetch = this.#fetchCount;
    this.#readBytes += page.content?.length ?? 0;
    return page;
  }

  add({ number, content }: Page): void {
    if (this.#pages.has(number)) return;
    const sizeBytes = PAGE_ADDRESS_BYTES + (content?.length ?? 0);
    this.#pages.set(number, { content: content && ByteRange.of(content), isUsed: false, readAtFetch: -1 });
    this.#notInTree.push(number);
    this.missed.delete(number);
    this.sizeBytes += sizeBytes;
    this.#aheadBytes -= sizeBytes;
  }

  /** Call before the first round of a fetch. A run that has missed several pages needs no read-ahead. */
  beginFetch(): void {
    const [first = HEAD] = this.missed;
    if (first === HEAD) this.#readBytes = 0;
    const windowBytes = this.missed.size > 1 ? 0 : MIN_READ_AHEAD_BYTES + READ_AHEAD_FACTOR * this.#readBytes;
    this.#aheadBytes = this.willBeCopied ? MAX_SLOT_BYTES + LARGE_BYTES - this.sizeBytes : windowBytes;
    this.#aheadFrom = first;
    this.#readBytes = 0;
    this.#fetchCount += 1;
  }

  /** Whether pages are missing and under half the minimum read-ahead is fetched. Throws a `DamagedCollectionError`. */
  get lacksFirstPages(): boolean {
    return this.sizeBytes < MIN_READ_AHEAD_BYTES / 2 && this.#updatedTree().missingNear(HEAD, 1).length > 0;
  }

  /** Whether the current fetch is worth another round. */
  get wantsMore(): boolean {
    return this.missed.size > 0 || this.#aheadBytes >= LARGE_BYTES;
  }

  /** Returns the pages for one round, and a limit on their size. Throws a `DamagedCollectionError`. */
  nextRequest(shareBytes: number): { readonly numbers: readonly number[]; readonly maxBytes: number } {
    const readsAhead = this.#aheadBytes > 0 && this.missed.size <= 1;
    const maxBytes = Math.min(
      shareBytes,
      readsAhead ? this.#aheadBytes : this.missed.size * MAX_UNREQUESTED_BYTES.each,
    );
    const count = Math.ceil(maxBytes / TYPICAL_PAGE_BYTES);
    const numbers = readsAhead
      ? this.#updatedTree().missingNear(this.#aheadFrom, count)
      : [...this.missed].slice(0, count);
    return { numbers, maxBytes };
  }

  #updatedTree(): PageTree {
    const collection = this.#openHead();
    const tree = (this.#tree ??= new PageTree(childrenOfHead(collection)));
    for (const number of this.#notInTree.splice(0)) {
      const content = this.#pages.get(number)?.content;
      tree.add(number, content === undefined ? [] : childrenOfPage(collection, number, content));
    }
    return tree;
  }
}
