/**
 * The head of a collection: the value of its key's own record. It also allocates the collection's pages.
 *
 *     u8 encoding (1) | u8 flags | u8 number of trees | u8 length of the fields
 *     fields     defined by the collection's type
 *     identity   only if the flag `PAGED` is set: u32 position | u32 actor | u53 stamp | u64 seed | u48 next page
 *     trees      each: u32 number of entries | u16 length of the root | root node
 *     page map   only if the flag `HAS_PAGE_MAP` is set (`page-map.ts`); the trees are then empty
 */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { readU32, readU53, writeU53 } from '@torc/base/bytes';
import { halfSipHash13 } from '@torc/base/hash';
import { DamagedCollectionError } from './damaged-collection-error.ts';
import type { UncommittedPageDraft } from './draft.ts';
import type { PageDraftSpliceJournal } from './draft-journal.ts';
import {
  type CollectionId,
  type CollectionIdAndHashSeed,
  NO_OP_PAGE_MEMORY_RELEASE_COUNTER,
  COLLECTION_OWNER_KEY_PAGE_NUMBER,
  type PageStore,
  type PageMemoryReleaseCounter,
  PAGE_USED_AFTER_RELEASE_MESSAGE,
} from './page-store.ts';
import { RecentPages } from './recent-pages.ts';
import type { ByteSpan } from './span.ts';
import { SPARSE_HEADER_BYTES } from './sparse-bytes.ts';

const ENCODING = 1;
const PAGED = 1;
/** The collection's field map is ordered by hash values (`field-value-map.ts`). */
const HASHED = 2;
const HAS_PAGE_MAP = 4;

export const TYPE_METADATA_OFFSET = 4;
export const TREE_HEADER_BYTES = 6;
const EMPTY_ROOT_BYTES = 4;
const NEXT_PAGE_AT = 24;
const PAGE_NUMBER_BYTES = 6;
const IDENTITY_BYTES = NEXT_PAGE_AT + PAGE_NUMBER_BYTES;
const TWO_32 = 4294967296;

/** Most commands read fewer pages, and would not repay the table of recent pages. */
const READS_BEFORE_RECENT = 24;

/** Returns the head of a collection whose trees are empty and whose fields are zero. */
export function emptyCollectionHead(treeCount: number, fieldBytes: number): ByteRange {
  const treeBytes = TREE_HEADER_BYTES + EMPTY_ROOT_BYTES;
  const head = ByteRange.of(new Uint8Array(TYPE_METADATA_OFFSET + fieldBytes + treeCount * treeBytes));
  head.bytes.set([ENCODING, 0, treeCount, fieldBytes]);
  for (let at = TYPE_METADATA_OFFSET + fieldBytes; at < head.end; at += treeBytes)
    head.bytes[at + 4] = EMPTY_ROOT_BYTES;
  return head;
}

/** Returns a head with an empty page map, whose fields are zero. */
export function emptyHeadWithPageMap(fieldBytes: number): ByteRange {
  const { bytes } = emptyCollectionHead(1, fieldBytes);
  const head = ByteRange.of(new Uint8Array(bytes.length + SPARSE_HEADER_BYTES));
  head.bytes.set(bytes);
  head.bytes[1] = HAS_PAGE_MAP;
  return head;
}

/** Returns the timestamp in the id of the head that begins at `at`, or 0 if the collection has never had a page. */
export function readCollectionIdTimestamp(bytes: Uint8Array, at: number): number {
  const isPaged = ((bytes[at + 1] as number) & PAGED) !== 0;
  return isPaged ? readU53(bytes, at + TYPE_METADATA_OFFSET + (bytes[at + 3] as number) + 8) : 0;
}

/** Returns the id of the head that begins at `at`, unless the collection has never had a page. */
export function readCollectionId(bytes: Uint8Array, at: number): CollectionId | undefined {
  const stamp = readCollectionIdTimestamp(bytes, at);
  const idAt = at + TYPE_METADATA_OFFSET + (bytes[at + 3] as number);
  return stamp === 0 ? undefined : { position: readU32(bytes, idAt), actor: readU32(bytes, idAt + 4), stamp };
}

export function readPageNumber(words: DataView, at: number): number {
  const low = words.getUint32(at, true);
  const high = words.getUint16(at + 4, true);
  return high === 0 ? low : low + high * TWO_32;
}

export function writePageNumber(words: DataView, at: number, number: number): void {
  words.setUint32(at, number >>> 0, true);
  words.setUint16(at + 4, (number / TWO_32) | 0, true);
}

/** Returns a copy of a paged head with another id. Its pages must be stored under that id, with the same numbers. */
export function copyHeadWithNewCollectionId(head: Uint8Array, { position, actor, stamp }: CollectionId): Uint8Array {
  const { bytes, words } = ByteRange.of(Uint8Array.from(head));
  const at = TYPE_METADATA_OFFSET + (bytes[3] as number);
  words.setUint32(at, position, true);
  words.setUint32(at + 4, actor, true);
  writeU53(bytes, at + 8, stamp);
  return bytes;
}

export class CollectionHeadRecord {
  declare readonly store: PageStore;
  declare readonly treeCount: number;
  /** Undefined until the collection has had a page. */
  identity: CollectionIdAndHashSeed | undefined;
  /** The offset of the first tree. */
  declare treesAt: number;
  /** Counts the splices of the head. Offsets into its contents are outdated when this number changes. */
  edits = 0;
  readonly #identityAt: number;
  readonly #opened: ByteRange;
  readonly #releases: PageMemoryReleaseCounter;
  readonly #releaseCountAtOpen: number;
  #flags: number;
  #nextPage = 0;
  #draft: UncommittedPageDraft | undefined;
  /** The reads that are left before pages are remembered, or -1 if they never are. */
  #readsBeforeRecent = READS_BEFORE_RECENT;
  #recent: RecentPages | undefined;

  constructor(store: PageStore, content: ByteRange) {
    const { bytes, words, start, end } = content;
    if (end - start < TYPE_METADATA_OFFSET || bytes[start] !== ENCODING)
      throw new DamagedCollectionError('unknown encoding');
    this.store = store;
    this.#opened = content;
    this.#releases = store.releases ?? NO_OP_PAGE_MEMORY_RELEASE_COUNTER;
    this.#releaseCountAtOpen = this.#releases.count;
    this.#flags = bytes[start + 1] as number;
    this.treeCount = bytes[start + 2] as number;
    this.#identityAt = TYPE_METADATA_OFFSET + (bytes[start + 3] as number);
    this.treesAt = this.#identityAt + ((this.#flags & PAGED) === 0 ? 0 : IDENTITY_BYTES);
    if (start + this.treesAt > end) throw new DamagedCollectionError('the head is truncated');
    if (this.hasPageMap && start + this.pageMapAt + SPARSE_HEADER_BYTES > end)
      throw new DamagedCollectionError('the page map is truncated');
    if ((this.#flags & PAGED) === 0) return;
    const at = start + this.#identityAt;
    this.identity = {
      position: words.getUint32(at, true),
      actor: words.getUint32(at + 4, true),
      stamp: readU53(bytes, at + 8),
      seed0: words.getInt32(at + 16, true),
      seed1: words.getInt32(at + 20, true),
    };
    this.#nextPage = readPageNumber(words, at + NEXT_PAGE_AT);
  }

  /** Asserts that the memory of the head and of the pages that have been read is still the collection's to use. */
  assertNotReleased(): void {
    assert(this.#releases.count === this.#releaseCountAtOpen, PAGE_USED_AFTER_RELEASE_MESSAGE);
  }

  /** The contents with all changes so far. */
  content(): ByteRange {
    this.assertNotReleased();
    return this.#draft === undefined ? this.#opened : this.#draft.content();
  }

  /** Returns the head's bytes. Unlike with `content`, only the fields of the collection type are up to date. */
  fields(): ByteRange {
    this.assertNotReleased();
    return this.#draft === undefined ? this.#opened : this.#draft.contentUpTo(this.#identityAt);
  }

  /** The journal into which the bytes of a splice are written. Available after the first splice. */
  get journal(): PageDraftSpliceJournal {
    return (this.#draft as UncommittedPageDraft).journal;
  }

  /** See `UncommittedPageDraft.splice`. */
  splice(offset: number, removedBytes: number, insertedBytes: number): number {
    this.edits += 1;
    return (this.#draft ??= this.store.editHead(this.#opened)).splice(offset, removedBytes, insertedBytes);
  }

  get hasPageMap(): boolean {
    return (this.#flags & HAS_PAGE_MAP) !== 0;
  }

  get pageMapAt(): number {
    return this.treesAt + this.treeCount * (TREE_HEADER_BYTES + EMPTY_ROOT_BYTES);
  }

  get isHashed(): boolean {
    return (this.#flags & HASHED) !== 0;
  }

  setHashed(): void {
    this.ensureIdentity();
    this.#setFlag(HASHED);
  }

  /** Hashes a field with the secret seed in the head, so that clients cannot construct collisions. */
  hash({ bytes, start, end }: ByteSpan): number {
    const { seed0, seed1 } = this.identity as CollectionIdAndHashSeed;
    return halfSipHash13(bytes, start, end, seed0, seed1);
  }

  /** The number that the next page will get. Numbers are never reused. */
  get nextPage(): number {
    return this.#nextPage;
  }

  /** Adds a page, and returns its buffer, which the caller must fill. Its number is `nextPage - 1` afterwards. */
  createPage(sizeBytes: number): ByteRange {
    const page = this.store.create(this.ensureIdentity(), this.#nextPage, sizeBytes);
    this.#nextPage += 1;
    const at = this.splice(this.#identityAt + NEXT_PAGE_AT, PAGE_NUMBER_BYTES, PAGE_NUMBER_BYTES);
    writePageNumber(this.journal.words, at, this.#nextPage);
    return page;
  }

  readPage(number: number): ByteRange {
    const recent = this.#recent?.get(number);
    if (recent !== undefined) return recent;
    const page = this.identity === undefined ? undefined : this.store.read(this.identity, number);
    if (page === undefined) throw new DamagedCollectionError(`page ${number} is missing`);
    if (this.#readsBeforeRecent > 0) this.#readsBeforeRecent -= 1;
    else if (this.#readsBeforeRecent === 0 && !this.store.isChanged(this.identity as CollectionId, number))
      (this.#recent ??= new RecentPages()).add(number, page);
    return page;
  }

  /** Makes every further read ask the store, so that the collection keeps no pages but those of its cursors. */
  stopRememberingPages(): void {
    this.#readsBeforeRecent = -1;
    this.#recent = undefined;
  }

  editPage(number: number, content: ByteRange): UncommittedPageDraft {
    this.#recent?.forget(number);
    return this.store.edit(this.identity as CollectionIdAndHashSeed, number, content);
  }

  freePage(number: number, sizeBytes: number): void {
    this.#recent?.forget(number);
    this.store.free(this.identity as CollectionIdAndHashSeed, number, sizeBytes);
  }

  /** Replaces the identity of a paged collection, whose pages have been copied with their numbers. */
  setIdentity(identity: CollectionIdAndHashSeed): void {
    const at = this.splice(this.#identityAt, this.identity === undefined ? 0 : IDENTITY_BYTES, IDENTITY_BYTES);
    const { bytes, words } = this.journal;
    words.setUint32(at, identity.position, true);
    words.setUint32(at + 4, identity.actor, true);
    writeU53(bytes, at + 8, identity.stamp);
    words.setInt32(at + 16, identity.seed0, true);
    words.setInt32(at + 20, identity.seed1, true);
    writePageNumber(words, at + NEXT_PAGE_AT, this.#nextPage);
    this.identity = identity;
  }

  ensureIdentity(): CollectionIdAndHashSeed {
    if (this.identity !== undefined) return this.identity;
    this.#setFlag(PAGED);
    const identity = this.store.identify();
    this.#nextPage = COLLECTION_OWNER_KEY_PAGE_NUMBER + 1;
    this.setIdentity(identity);
    this.treesAt += IDENTITY_BYTES;
    return identity;
  }

  #setFlag(flag: number): void {
    this.#flags |= flag;
    const at = this.splice(1, 1, 1);
    this.journal.bytes[at] = this.#flags;
  }
}

/** Returns the offset of the page map of the head that begins at `at`, which must have one. */
export function pageMapOffsetOf(bytes: Uint8Array, at: number): number {
  const treesAt = at + TYPE_METADATA_OFFSET + (bytes[at + 3] as number) + IDENTITY_BYTES;
  return treesAt + (bytes[at + 2] as number) * (TREE_HEADER_BYTES + EMPTY_ROOT_BYTES);
}
