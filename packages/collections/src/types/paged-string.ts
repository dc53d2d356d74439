/**
 * A large string in pages of a fixed size (`docs/internals/formats/paged-string.md`). Page n + 1 holds the bytes from n
 * times that size on. Bytes that no page stores are zeros.
 *
 *     head fields  u32 length of the string | u16 page size
 *     page         u8 `OVERFLOW_PAGE_KIND` | a sparse array (`sparse-bytes.ts`)
 */
import { onesInRange } from '@torc/base/bit-count';
import { ByteRange } from '@torc/base/byte-range';
import { copyBytes, dataViewOf, readU32 } from '@torc/base/bytes';
import { PAGED_STRING } from '@torc/base/record/value-type';
import type { Collection } from '../collection.ts';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { CollectionHeadRecord, emptyHeadWithPageMap, pageMapOffsetOf, TYPE_METADATA_OFFSET } from '../pages/head.ts';
import { addPageToMap, isPageInMap, pagesInMap } from '../pages/page-map.ts';
import { type CollectionId, OVERFLOW_PAGE_KIND, type PageStore } from '../pages/page-store.ts';
import type { ByteSpan } from '../pages/span.ts';
import { copySparseBytes, SPARSE_HEADER_BYTES, sparseByteAt, writeSparseBytes } from '../pages/sparse-bytes.ts';
import type { EmptyCollectionTemplate } from '../template.ts';

const LENGTH_AT: number = TYPE_METADATA_OFFSET;
const PAGE_SIZE_AT: number = TYPE_METADATA_OFFSET + 4;
const FIELD_BYTES = 6;

/** The offset of the sparse array in a page. */
const DATA_AT = 1;
const PAGE_HEADER_BYTES: number = DATA_AT + SPARSE_HEADER_BYTES;

/** Returns the template of an empty string, which becomes the key's value with the first call of `extendTo`. */
export function pagedStringTemplate(pageBytes: number, expiresAtMs: number): EmptyCollectionTemplate {
  const emptyHead = emptyHeadWithPageMap(FIELD_BYTES);
  emptyHead.words.setUint16(PAGE_SIZE_AT, pageBytes, true);
  return { type: PAGED_STRING, emptyHead, expiresAtMs };
}

/** Returns the length of the string whose head begins at `at`. */
export function pagedStringLength(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + LENGTH_AT);
}

/** Returns the size of the zeros for which the string has no pages. Its head is in `[at, end)`. */
export function unstoredZeroBytes(bytes: Uint8Array, at: number, end: number): number {
  const pageBytes = (bytes[at + PAGE_SIZE_AT] as number) | ((bytes[at + PAGE_SIZE_AT + 1] as number) << 8);
  const pageCount = onesInRange(dataViewOf(bytes), pageMapOffsetOf(bytes, at) + SPARSE_HEADER_BYTES, end);
  return Math.max(0, pagedStringLength(bytes, at) - pageCount * pageBytes);
}

/** Its methods throw as those of a `PageStore` do. */
export class PagedString {
  /** It changes only through `extendTo`. */
  length: number;
  readonly #head: CollectionHeadRecord;
  readonly #pageBytes: number;

  constructor({ head }: Collection) {
    if (!head.hasPageMap) throw new DamagedCollectionError('a string has no page map');
    const { words, start } = head.fields();
    this.#head = head;
    this.length = words.getUint32(start + LENGTH_AT, true);
    this.#pageBytes = words.getUint16(start + PAGE_SIZE_AT, true);
    if (this.#pageBytes === 0) throw new DamagedCollectionError('a string has no page size');
  }

  /** An upper bound on the size of its pages. */
  get storedBytes(): number {
    return [...pagesInMap(this.#head)].length * (PAGE_HEADER_BYTES + this.#pageBytes);
  }

  /** Returns 0 for an offset beyond the end. */
  byteAt(offset: number): number {
    const index = Math.floor(offset / this.#pageBytes);
    const page = offset < this.length ? this.#page(index) : undefined;
    return page === undefined ? 0 : sparseByteAt(page, DATA_AT, offset - index * this.#pageBytes);
  }

  /** Returns a copy of the bytes in `[from, to)`. */
  read(from = 0, to: number = this.length): Uint8Array {
    const into = new Uint8Array(to - from);
    this.readInto(into, from);
    return into;
  }

  /** Copies `into.length` bytes, starting at `from`. `into` must be zeroed, because unstored zeros are skipped. */
  readInto(into: Uint8Array, from: number): void {
    const pageBytes = this.#pageBytes;
    const words = dataViewOf(into);
    const to = from + into.length;
    let index = Math.floor(from / pageBytes);
    try {
      for (; index * pageBytes < to; index += 1) {
        const page = this.#page(index);
        const at = index * pageBytes;
        if (page !== undefined) copySparseBytes(page, DATA_AT, [from - at, to - at], words, at - from);
      }
    } catch (error) {
      this.#reportMissed(from, to);
      throw error;
    }
  }

  /** Appends zeros up to this length, unless the string is that long already. */
  extendTo(length: number): void {
    if (length <= this.length) return;
    const head = this.#head;
    head.ensureIdentity();
    const at = head.splice(LENGTH_AT, 4, 4);
    head.journal.words.setUint32(at, length, true);
    this.length = length;
  }

  /** Overwrites a range within the string. */
  write(offset: number, part: ByteSpan): void {
    const head = this.#head;
    const pageBytes = this.#pageBytes;
    for (let done = 0; done < part.length;) {
      const index = Math.floor((offset + done) / pageBytes);
      const at = offset + done - index * pageBytes;
      const piece = part.slice(done, Math.min(part.length, done + pageBytes - at));
      const page = this.#page(index);
      if (page === undefined) this.#createPage(index, at, piece);
      else writeSparseBytes(head.editPage(index + 1, page), page, DATA_AT, at, piece);
      done += piece.length;
    }
    // WATCH, hints and replies that wait for a commit look only at the head.
    if (head.store.sizes.skipsStringHead !== true) head.splice(0, 0, 0);
  }

  #page(index: number): ByteRange | undefined {
    const number = index + 1;
    return isPageInMap(this.#head, number) ? checkedPage(this.#head.readPage(number), number) : undefined;
  }

  /** Creates no page if the piece has only zeros. */
  #createPage(index: number, at: number, { bytes, start, end }: ByteSpan): void {
    let first = start;
    let last = end;
    while (first < last && bytes[first] === 0) first += 1;
    if (first === last) return;
    while (bytes[last - 1] === 0) last -= 1;
    const head = this.#head;
    const page = head.store.create(head.identity as CollectionId, index + 1, PAGE_HEADER_BYTES + last - first);
    page.bytes[page.start] = OVERFLOW_PAGE_KIND;
    page.words.setUint16(page.start + DATA_AT, at + first - start, true);
    copyBytes(bytes, first, last, page.bytes, page.start + PAGE_HEADER_BYTES);
    addPageToMap(head, index + 1);
  }

  /** Reports all pages of the range, also those that were in memory: a cache may drop them before the next attempt. */
  #reportMissed(from: number, to: number): void {
    const { identity, store } = this.#head;
    const pageBytes = this.#pageBytes;
    const all = [...pagesInMap(this.#head)];
    const numbers = all.filter((number) => number * pageBytes > from && (number - 1) * pageBytes < to);
    store.missed?.(identity as CollectionId, numbers);
  }
}

/** Builds a whole string from a head and the pages that a cursor finds. Throws a `DamagedCollectionError`. */
export class PagedStringAssembler {
  readonly #whole: ByteRange;
  readonly #pageBytes: number;
  readonly #missing: Set<number>;

  constructor(head: Uint8Array) {
    const content = ByteRange.of(head);
    this.#whole = ByteRange.of(new Uint8Array(pagedStringLength(head, 0)));
    this.#pageBytes = content.words.getUint16(PAGE_SIZE_AT, true);
    // No page is read through the head, so it needs no store.
    this.#missing = new Set(pagesInMap(new CollectionHeadRecord({} as PageStore, content)));
  }

  addPage(number: number, content: Uint8Array): void {
    if (!this.#missing.delete(number)) return;
    const at = (number - 1) * this.#pageBytes;
    copySparseBytes(
      checkedPage(ByteRange.of(content), number),
      DATA_AT,
      [0, this.#whole.end - at],
      this.#whole.words,
      at,
    );
  }

  finish(): Uint8Array {
    const [number] = this.#missing;
    if (number !== undefined) throw new DamagedCollectionError(`page ${number} is missing`);
    return this.#whole.bytes;
  }
}

/** Returns the bytes of the string that a page stands for, with their zeros, and their offset. */
export function expandStringPage(head: Uint8Array, number: number, content: Uint8Array): [number, Uint8Array] {
  const pageBytes = dataViewOf(head).getUint16(PAGE_SIZE_AT, true);
  const offset = (number - 1) * pageBytes;
  const part = ByteRange.of(new Uint8Array(Math.max(0, Math.min(pageBytes, pagedStringLength(head, 0) - offset))));
  copySparseBytes(checkedPage(ByteRange.of(content), number), DATA_AT, [0, part.end], part.words, 0);
  return [offset, part.bytes];
}

function checkedPage(page: ByteRange, number: number): ByteRange {
  if (page.length >= PAGE_HEADER_BYTES && page.bytes[page.start] === OVERFLOW_PAGE_KIND) return page;
  throw new DamagedCollectionError(`page ${number} is not a part of a string`);
}
