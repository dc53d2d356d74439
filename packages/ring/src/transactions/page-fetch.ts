/**
 * Plans the rounds in which a transaction fetches the pages that a run has missed, and reads ahead.
 *
 * 1. Only the first missed page is required, because a page can be as large as a value. It ensures progress.
 * 2. The other pages of one round have a size limit, which bounds the leaders' turns.
 * 3. A collection takes part in another round only if the last one has brought some of its pages.
 */
import type { PageAddress, SlotId, Wanted } from '@torc/cluster/transactions/messages';
import { type AcquiredPages, MIN_READ_AHEAD_BYTES } from './acquired-pages.ts';

const ROUND_BYTES: number = 1024 * 1024;
const COLLECTIONS_PER_ROUND: number = ROUND_BYTES / MIN_READ_AHEAD_BYTES;

export type WantedPages = Pick<Wanted, 'page' | 'optionalPages' | 'collectionBytes'>;

export class PageFetch {
  readonly #slotOf: (pages: AcquiredPages) => SlotId;
  readonly #queue: AcquiredPages[];
  /** The collections of the last round, with their sizes before it. */
  readonly #requested = new Map<AcquiredPages, number>();
  #isFirstRound = true;

  /** `collections` is ordered by when the run first missed a page of each collection. */
  constructor(collections: Iterable<AcquiredPages>, slotOf: (pages: AcquiredPages) => SlotId) {
    this.#slotOf = slotOf;
    this.#queue = [...collections];
    for (const pages of this.#queue) pages.beginFetch();
  }

  /** The result is empty when the fetch is complete. Throws a `DamagedCollectionError`. */
  nextRound(wantsExtraPages: boolean): Map<SlotId, WantedPages> {
    const round = new Map<SlotId, WantedPages>();
    const first = this.#isFirstRound ? this.#queue[0] : undefined;
    this.#isFirstRound = false;
    if (first !== undefined) {
      const [number = 0] = first.missed;
      round.set(this.#slotOf(first), { page: { collection: first.id, number }, collectionBytes: 0 });
    }
    if (wantsExtraPages) this.#addLists(round);
    return round;
  }

  #addLists(round: Map<SlotId, WantedPages>): void {
    for (const [pages, bytes] of this.#requested)
      if (pages.sizeBytes > bytes && pages.wantsMore) this.#queue.push(pages);
    this.#requested.clear();
    const collections = this.#queue.splice(0, COLLECTIONS_PER_ROUND);
    for (const pages of collections) {
      const slot = this.#slotOf(pages);
      const { page, optionalPages = [], collectionBytes = 0 } = round.get(slot) ?? {};
      const { numbers, maxBytes } = pages.nextRequest(Math.floor(ROUND_BYTES / collections.length));
      const added = numbers
        .filter((number) => page?.collection !== pages.id || page.number !== number)
        .map((number): PageAddress => ({ collection: pages.id, number }));
      this.#requested.set(pages, pages.sizeBytes);
      if (added.length === 0) continue;
      round.set(slot, {
        page,
        optionalPages: [...optionalPages, ...added],
        collectionBytes: collectionBytes + maxBytes,
      });
    }
  }
}
