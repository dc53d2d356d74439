/**
 * Chooses collections whose first pages are fetched before the command misses them. An EXEC stops at its first miss, so
 * it would otherwise hold its locks for one round trip per collection, and any election in that time restarts it.
 */
import { DamagedCollectionError } from '@torc/collections/pages/damaged-collection-error';
import type { AcquiredPages } from './acquired-pages.ts';

/** A command that has missed pages in this many collections probably reads its other collections too. */
const MIN_MISSED_COLLECTIONS = 2;

/** One round fetches from 32 collections, including the one that had the miss. */
const MAX_COLLECTIONS = 31;

/** Limits the work in one turn, because examining a collection decodes its pages. */
const MAX_EXAMINED_COLLECTIONS = 256;

/** Each fetch adds one level of a tree, or nothing if the next page is too large or damaged. */
const MAX_FETCHES_PER_COLLECTION = 4;

export class CollectionReadAhead {
  /** How often each collection has been chosen, in the order of acquisition, which is roughly the order of use. */
  readonly #candidates = new Map<AcquiredPages, number>();
  readonly #missed = new Set<AcquiredPages>();

  add(collection: AcquiredPages): void {
    this.#candidates.set(collection, 0);
  }

  /** Returns the collections to fetch in addition to `missing`. */
  choose(missing: ReadonlySet<AcquiredPages>): AcquiredPages[] {
    for (const collection of missing) {
      this.#missed.add(collection);
      this.#candidates.delete(collection);
    }
    const chosen: AcquiredPages[] = [];
    if (missing.size === 0 || this.#missed.size < MIN_MISSED_COLLECTIONS) return chosen;
    let examinedCount = 0;
    for (const [collection, fetchCount] of this.#candidates) {
      if (fetchCount < MAX_FETCHES_PER_COLLECTION && isWorthFetching(collection)) {
        this.#candidates.set(collection, fetchCount + 1);
        chosen.push(collection);
      } else this.#candidates.delete(collection);
      examinedCount += 1;
      if (chosen.length === MAX_COLLECTIONS || examinedCount === MAX_EXAMINED_COLLECTIONS) break;
    }
    return chosen;
  }
}

/** Damage must not fail a command that does not read the collection. */
function isWorthFetching(collection: AcquiredPages): boolean {
  try {
    return collection.lacksFirstPages;
  } catch (error) {
    if (error instanceof DamagedCollectionError) return false;
    throw error;
  }
}
