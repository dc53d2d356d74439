/**
 * The entries of a leaf. A body is normally the key followed by the value. A large entry is stored in an overflow page
 * instead, and leaves a stub:
 *
 *     stub           the first `MAX_KEY_PREFIX_BYTES` of the key | u48 overflow page | u32 length of the whole key
 *     overflow page  u8 `OVERFLOW_PAGE_KIND` | the whole key, if the stub does not hold it | value
 */
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { type CollectionHeadRecord, readPageNumber, writePageNumber } from '../pages/head.ts';
import { OVERFLOW_PAGE_KIND } from '../pages/page-store.ts';
import { ByteSpan } from '../pages/span.ts';
import { ROOT_PAGE_NUMBER, LEAF_SLOT_BYTES, type Node, keyPrefixOf } from './node.ts';

/** The longest key that a stub holds, and the longest separator. */
export const MAX_KEY_PREFIX_BYTES = 128;
export const OVERFLOW_POINTER_BYTES = 10;
const OVERFLOWS = 0x8000;

/** An entry in the form in which it is about to be written to a leaf. */
export class LeafEntryToWrite {
  /** The two parts of the body. */
  declare readonly key: ByteSpan;
  declare readonly rest: ByteSpan;
  readonly #flags: number;

  /** Moves a large entry to a new overflow page. `replacedBytes` is the size of the entry that it replaces, if any. */
  constructor(leaf: Node, key: ByteSpan, value: ByteSpan, replacedBytes: number) {
    const { head } = leaf.root;
    const isInline = fitsInline(leaf, key.length, value.length, replacedBytes);
    this.key = isInline || key.length <= MAX_KEY_PREFIX_BYTES ? key : key.slice(0, MAX_KEY_PREFIX_BYTES);
    this.rest = isInline ? value : writeOverflow(head, key, value);
    this.#flags = isInline ? 0 : OVERFLOWS;
  }

  get bodyBytes(): number {
    return this.key.length + this.rest.length;
  }

  writeSlot(words: DataView, at: number): void {
    writeLeafSlot(words, at, this.key, this.rest.length, this.#flags);
  }

  writeBody(bytes: Uint8Array, words: DataView, at: number): void {
    this.rest.copyTo(bytes, words, this.key.copyTo(bytes, words, at));
  }
}

/** `restBytes` is the size of the body without the key. */
export function writeLeafSlot(words: DataView, at: number, key: ByteSpan, restBytes: number, flags = 0): void {
  words.setUint32(at, keyPrefixOf(key));
  words.setUint16(at + 4, key.length + restBytes, true);
  words.setUint16(at + 6, key.length | flags, true);
}

function fitsInline(leaf: Node, keyBytes: number, valueBytes: number, replacedBytes: number): boolean {
  const { inlineBytes, rootBytes } = leaf.root.head.store.sizes;
  const bodyBytes = keyBytes + valueBytes;
  if (bodyBytes <= inlineBytes || bodyBytes <= Math.min(keyBytes, MAX_KEY_PREFIX_BYTES) + OVERFLOW_POINTER_BYTES)
    return true;
  return leaf.page === ROOT_PAGE_NUMBER && leaf.sizeBytes - replacedBytes + LEAF_SLOT_BYTES + bodyBytes <= rootBytes;
}

/** Creates the overflow page, and returns the part of the stub that follows the key. */
function writeOverflow(head: CollectionHeadRecord, key: ByteSpan, value: ByteSpan): ByteSpan {
  const hasKey = key.length > MAX_KEY_PREFIX_BYTES;
  const { bytes, words, start } = head.createPage(1 + (hasKey ? key.length : 0) + value.length);
  bytes[start] = OVERFLOW_PAGE_KIND;
  value.copyTo(bytes, words, hasKey ? key.copyTo(bytes, words, start + 1) : start + 1);
  const tail = head.journal.allocate(OVERFLOW_POINTER_BYTES);
  writePageNumber(tail.words, tail.start, head.nextPage - 1);
  tail.words.setUint32(tail.start + 6, key.length, true);
  return new ByteSpan(tail.bytes, tail.start, tail.end, tail.words);
}

export function hasOverflowPage(leaf: Node, index: number): boolean {
  return (leaf.words.getUint16(leaf.slotAt(index) + 6, true) & OVERFLOWS) !== 0;
}

/** The number of key bytes in the entry's body. */
export function inlineKeyLength(leaf: Node, index: number): number {
  return leaf.words.getUint16(leaf.slotAt(index) + 6, true) & ~OVERFLOWS;
}

/** The key, or its beginning if the entry is a stub. Here and below, `bodyAt` is `leaf.bodyAt(index)`. */
export function inlineKey(leaf: Node, index: number, bodyAt: number): ByteSpan {
  return leaf.span(bodyAt, bodyAt + inlineKeyLength(leaf, index));
}

export function keyOf(leaf: Node, index: number, bodyAt: number): ByteSpan {
  const keyBytes = overflowKeyBytes(leaf, index, bodyAt);
  return keyBytes === 0 ? inlineKey(leaf, index, bodyAt) : readOverflow(leaf, index, bodyAt).slice(0, keyBytes);
}

export function valueOf(leaf: Node, index: number, bodyAt: number): ByteSpan {
  if (hasOverflowPage(leaf, index))
    return readOverflow(leaf, index, bodyAt).slice(overflowKeyBytes(leaf, index, bodyAt));
  return leaf.span(bodyAt + inlineKeyLength(leaf, index), bodyAt + leaf.bodyBytes(index));
}

export function valueLength(leaf: Node, index: number): number {
  if (hasOverflowPage(leaf, index)) return valueOf(leaf, index, leaf.bodyAt(index)).length;
  return leaf.bodyBytes(index) - inlineKeyLength(leaf, index);
}

/** Compares `key` with an entry's key. It reads the overflow page only if the stub does not decide. */
export function compareWithEntry(key: ByteSpan, leaf: Node, index: number): number {
  const bodyAt = leaf.bodyAt(index);
  const keyEnd = bodyAt + inlineKeyLength(leaf, index);
  const isWhole = keyEnd - bodyAt < MAX_KEY_PREFIX_BYTES || overflowKeyBytes(leaf, index, bodyAt) === 0;
  return isWhole ? key.compareWith(leaf.bytes, leaf.words, bodyAt, keyEnd) : compareWithStub(key, leaf, index, bodyAt);
}

function compareWithStub(key: ByteSpan, leaf: Node, index: number, bodyAt: number): number {
  const order = key.slice(0, Math.min(key.length, MAX_KEY_PREFIX_BYTES)).compare(inlineKey(leaf, index, bodyAt));
  return order === 0 ? key.compare(keyOf(leaf, index, bodyAt)) : order;
}

export function overflowPageOf(leaf: Node, index: number, bodyAt: number): number {
  return readPageNumber(leaf.words, bodyAt + inlineKeyLength(leaf, index));
}

/** Frees the overflow pages of the entries in `[from, to)`. */
export function freeOverflowPages(leaf: Node, from: number, to: number): void {
  const { head } = leaf.root;
  for (let index = from; index < to; index += 1) {
    if (hasOverflowPage(leaf, index)) {
      head.freePage(overflowPageOf(leaf, index, leaf.bodyAt(index)), head.store.sizes.leafBytes);
    }
  }
}

/** The number of key bytes in the entry's overflow page, or 0 if the leaf holds the whole key. */
function overflowKeyBytes(leaf: Node, index: number, bodyAt: number): number {
  if (!hasOverflowPage(leaf, index)) return 0;
  const keyBytes = leaf.words.getUint32(bodyAt + inlineKeyLength(leaf, index) + 6, true);
  return keyBytes > MAX_KEY_PREFIX_BYTES ? keyBytes : 0;
}

/** Returns the contents of the entry's overflow page, without the kind. */
function readOverflow(leaf: Node, index: number, bodyAt: number): ByteSpan {
  const page = overflowPageOf(leaf, index, bodyAt);
  const { bytes, words, start, end } = leaf.root.head.readPage(page);
  if (end - start <= overflowKeyBytes(leaf, index, bodyAt) || bytes[start] !== OVERFLOW_PAGE_KIND) {
    throw new DamagedCollectionError(`page ${page} is not an overflow page`);
  }
  return new ByteSpan(bytes, start + 1, end, words);
}
