/** The port through which one collection reads and changes its head and its pages. */
import type { ByteRange } from '@torc/base/byte-range';
import type { UncommittedPageDraft } from './draft.ts';
import type { TreeSizeLimits } from './tree-size-limits.ts';

/** Identifies a collection's pages. No two collections ever have the same actor and stamp. */
export interface CollectionId {
  /** The ring position of the key for which the first page was made. */
  readonly position: number;
  readonly actor: number;
  readonly stamp: number;
}

/** The values that a collection gets together with its first page. */
export interface CollectionIdAndHashSeed extends CollectionId {
  /** The secret key of the hash function for fields, as two 32-bit words. */
  readonly seed0: number;
  readonly seed1: number;
}

/** The number of the page that names the collection's key. */
export const COLLECTION_OWNER_KEY_PAGE_NUMBER = 0;

/** The first byte of a page is one of these kinds, or else the level of a tree node. */
export const OVERFLOW_PAGE_KIND = 0xfe;
export const COLLECTION_OWNER_KEY_PAGE_KIND = 0xff;

/** Counts how often a store has released memory from which it lends heads and pages. */
export interface PageMemoryReleaseCounter {
  readonly count: number;
}

/** The counter of a store that hands out only copies. */
export const NO_OP_PAGE_MEMORY_RELEASE_COUNTER: PageMemoryReleaseCounter = { count: 0 };

export const PAGE_USED_AFTER_RELEASE_MESSAGE = 'a borrowed head or page was used after a memtable was released';

/**
 * All changes are pending until the store's owner applies them together. Any method may throw, for example to ask for a
 * disk read. The owner must then drop the changes, and the collection object must not be used again.
 */
export interface PageStore {
  readonly sizes: TreeSizeLimits;
  /**
   * It must not change while the collection is in use, which the collection asserts. Default:
   * `NO_OP_PAGE_MEMORY_RELEASE_COUNTER`.
   */
  readonly releases?: PageMemoryReleaseCounter;
  /**
   * Returns a page with its pending changes, or `undefined` if there is none. The bytes stay intact until the command
   * ends, or until the page is read again after a further change.
   */
  read(id: CollectionId, number: number): ByteRange | undefined;
  /** Whether the page has a pending change. */
  isChanged(id: CollectionId, number: number): boolean;
  /** Returns the page's draft. If it has none yet, the new draft starts from `content`, the result of `read`. */
  edit(id: CollectionId, number: number, content: ByteRange): UncommittedPageDraft;
  /** Adds a page, and returns its buffer, which the caller must fill at once. */
  create(id: CollectionId, number: number, sizeBytes: number): ByteRange;
  /** Deletes an existing page. `sizeBytes` is an estimate of its size. */
  free(id: CollectionId, number: number, sizeBytes: number): void;
  /** Like `edit`, for the head. */
  editHead(content: ByteRange): UncommittedPageDraft;
  /** Chooses the collection's identity, and creates its owner page. */
  identify(): CollectionIdAndHashSeed;
  /** Reports that `read` has thrown, and that the reader needs all these pages, so that they are fetched together. */
  missed?(id: CollectionId, numbers: readonly number[]): void;
  /** Reports that a subtree was detached, so that its pages are freed later. */
  detached?(id: CollectionId): void;
}
