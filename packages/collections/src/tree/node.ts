/**
 * One node of a tree: the root in the head, or a page.
 *
 *     node        u8 level (0 for a leaf) | u8 0 | u16 number of slots | slots | bodies, in the order of the slots
 *     leaf slot   prefix | u16 length of the body | u16 length of the key in the body, with the flag `OVERFLOWS`
 *     inner slot  prefix | u16 length of the body | u48 page of the child | u32 number of entries below the child
 *
 * A leaf's body is a key and a value (`entry.ts`). An inner body is a separator, which is ignored in the first slot.
 * The prefix repeats the first four bytes of the key or separator, padded with zeros, so most comparisons of a search
 * read only slots. Slots hold lengths instead of offsets, so an insertion changes no other slot.
 *
 * An edit records splices, and leaves `bytes` as it was. Call `reload` before reading an edited node.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { EMPTY_RANGE } from '@torc/base/byte-range';
import { readU32BigEndian } from '@torc/base/bytes';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { UncommittedPageDraft } from '../pages/draft.ts';
import { readPageNumber, writePageNumber } from '../pages/head.ts';
import type { PageDraftSpliceJournal } from '../pages/draft-journal.ts';
import { ByteSpan } from '../pages/span.ts';
import type { Root } from './root.ts';

/** The page number that stands for the root. */
export const ROOT_PAGE_NUMBER = -1;
export const NODE_HEADER_BYTES = 4;
export const LEAF_SLOT_BYTES = 8;
export const INNER_SLOT_BYTES = 16;

/** A reference to a subtree, as an inner slot holds it. */
export interface ChildReference {
  readonly separator: ByteSpan;
  readonly page: number;
  readonly count: number;
}

/** Returns the first four bytes of a key as a big-endian number, padded with zeros. */
export function keyPrefixOf({ bytes, start, end }: ByteSpan): number {
  if (end - start >= 4) return readU32BigEndian(bytes, start);
  let prefix = 0;
  for (let at = start; at < start + 4; at += 1) prefix = (prefix << 8) | (at < end ? (bytes[at] as number) : 0);
  return prefix >>> 0;
}

export function writeNodeHeader(words: DataView, at: number, level: number, slotCount: number): void {
  words.setUint32(at, level | (slotCount << 16), true);
}

export function writeInnerSlot(words: DataView, at: number, { separator, page, count }: ChildReference): void {
  words.setUint32(at, keyPrefixOf(separator));
  words.setUint16(at + 4, separator.length, true);
  writePageNumber(words, at + 6, page);
  words.setUint32(at + 12, count, true);
}

export class Node {
  declare readonly root: Root;
  page: number = ROOT_PAGE_NUMBER;
  bytes: Uint8Array = EMPTY_RANGE.bytes;
  words: DataView = EMPTY_RANGE.words;
  start = 0;
  end = 0;
  level = 0;
  slotBytes = 0;
  /** The number of slots and the size. Edits keep these two up to date. */
  slotCount = 0;
  sizeBytes = 0;
  /** The number of entries below this node when it was opened. */
  count = 0;
  /** The slot that a cursor's path goes through. */
  index = 0;
  /** The last slot whose body was located, and the offset of that body. */
  #locatedIndex = 0;
  #locatedAt = 0;
  #content: ByteRange = EMPTY_RANGE;
  #draft: UncommittedPageDraft | undefined;

  constructor(root: Root) {
    this.root = root;
  }

  openRoot(): this {
    const { root } = this;
    const content = root.head.content();
    const start = content.start + root.nodeAt;
    this.page = ROOT_PAGE_NUMBER;
    this.count = root.count;
    this.#load(content, start, start + root.sizeBytes);
    return this;
  }

  openChild(parent: Node, index: number): this {
    return this.openPage(parent.pageAt(index), parent.level - 1, parent.countAt(index));
  }

  /** Opens a page, and checks it against its parent's slot. */
  openPage(page: number, level: number, count: number): this {
    const content = this.root.head.readPage(page);
    this.page = page;
    this.count = count;
    this.#draft = undefined;
    if (content.end - content.start < NODE_HEADER_BYTES) throw new DamagedCollectionError(`page ${page} is not a node`);
    this.#load(content, content.start, content.end);
    if (this.level !== level || (level === 0 && this.slotCount !== count)) {
      throw new DamagedCollectionError(`page ${page} does not match its parent`);
    }
    return this;
  }

  /** Opens the contents of a page whose parent is unknown. They must not be edited, and `count` is not set. */
  openContent(page: number, content: ByteRange): this {
    if (content.length < NODE_HEADER_BYTES) throw new DamagedCollectionError(`page ${page} is not a node`);
    this.page = page;
    this.#load(content, content.start, content.end);
    return this;
  }

  /** Makes the edits so far visible. */
  reload(): void {
    if (this.page === ROOT_PAGE_NUMBER) this.openRoot();
    else if (this.#draft !== undefined) {
      const content = this.#draft.content();
      this.#load(content, content.start, content.end);
    }
  }

  #load(content: ByteRange, start: number, end: number): void {
    const { words } = content;
    const head = words.getInt32(start, true);
    this.#content = content;
    this.bytes = content.bytes;
    this.words = words;
    this.start = start;
    this.end = end;
    this.sizeBytes = end - start;
    this.level = head & 0xff;
    this.slotCount = head >>> 16;
    this.slotBytes = (head & 0xff) === 0 ? LEAF_SLOT_BYTES : INNER_SLOT_BYTES;
    this.#locatedIndex = this.slotCount;
    this.#locatedAt = end;
  }

  slotAt(index: number): number {
    return this.start + NODE_HEADER_BYTES + index * this.slotBytes;
  }

  bodyBytes(index: number): number {
    return this.words.getUint16(this.slotAt(index) + 4, true);
  }

  /** Returns the offset of a slot's body. `index` may be `slotCount`. */
  bodyAt(index: number): number {
    if (index !== this.#locatedIndex) this.#locate(index);
    return this.#locatedAt;
  }

  /** Adds up lengths from the nearest known offset, so a whole binary search or walk passes each slot about once. */
  #locate(index: number): void {
    const { words, slotBytes, slotCount } = this;
    let from = this.#locatedIndex;
    let bodyAt = this.#locatedAt;
    if (2 * index < from) {
      from = 0;
      bodyAt = this.slotAt(slotCount);
    } else if (2 * index > from + slotCount) {
      from = slotCount;
      bodyAt = this.end;
    }
    const slot = this.slotAt(index);
    let at = this.slotAt(from);
    for (; at < slot; at += slotBytes) bodyAt += words.getUint16(at + 4, true);
    for (; at > slot; at -= slotBytes) bodyAt -= words.getUint16(at - slotBytes + 4, true);
    this.#locatedIndex = index;
    this.#locatedAt = bodyAt;
  }

  /** Moves to a slot whose body is known to begin at `bodyAt`. */
  moveTo(index: number, bodyAt: number): void {
    this.index = this.#locatedIndex = index;
    this.#locatedAt = bodyAt;
  }

  span(start: number, end: number): ByteSpan {
    return new ByteSpan(this.bytes, start, end, this.words);
  }

  separatorAt(index: number): ByteSpan {
    const at = this.bodyAt(index);
    return this.span(at, at + this.bodyBytes(index));
  }

  pageAt(index: number): number {
    return readPageNumber(this.words, this.slotAt(index) + 6);
  }

  countAt(index: number): number {
    return this.words.getUint32(this.slotAt(index) + 12, true);
  }

  /** The number of entries below the slots in `[from, to)`. */
  countOf(from: number, to: number): number {
    if (this.level === 0) return to - from;
    const { words } = this;
    let sum = 0;
    for (let at = this.slotAt(from), end = this.slotAt(to); at < end; at += INNER_SLOT_BYTES) {
      sum += words.getUint32(at + 12, true);
    }
    return sum;
  }

  /** The journal into which the bytes of a splice are written. Available after the first splice. */
  get journal(): PageDraftSpliceJournal {
    return this.page === ROOT_PAGE_NUMBER ? this.root.head.journal : (this.#draft as UncommittedPageDraft).journal;
  }

  /**
   * Like `UncommittedPageDraft.splice`, for the position `at` in `bytes`. An edit with several splices must make them
   * from back to front, so that the positions of the others stay valid.
   */
  splice(at: number, removedBytes: number, insertedBytes: number): number {
    const { root } = this;
    this.sizeBytes += insertedBytes - removedBytes;
    if (this.page !== ROOT_PAGE_NUMBER) {
      this.#draft ??= root.head.editPage(this.page, this.#content);
      return this.#draft.splice(at - this.start, removedBytes, insertedBytes);
    }
    root.sizeBytes = this.sizeBytes;
    return root.head.splice(root.nodeAt + at - this.start, removedBytes, insertedBytes);
  }

  /** Inserts a copy of `span` at the position `at`. */
  insertSpan(at: number, span: ByteSpan): void {
    if (span.end === span.start) return;
    const to = this.splice(at, 0, span.end - span.start);
    const { bytes, words } = this.journal;
    span.copyTo(bytes, words, to);
  }

  setSlotCount(slotCount: number): void {
    const at = this.splice(this.start + 2, 2, 2);
    this.journal.words.setUint16(at, slotCount, true);
    this.slotCount = slotCount;
  }

  /** Sets the number of entries below a child. It may follow another edit that has not moved the slot. */
  setCount(index: number, count: number): void {
    const at = this.splice(this.slotAt(index) + 12, 4, 4);
    this.journal.words.setUint32(at, count, true);
  }

  insertChild(index: number, child: ChildReference): void {
    this.insertSpan(this.bodyAt(index), child.separator);
    const at = this.splice(this.slotAt(index), 0, INNER_SLOT_BYTES);
    writeInnerSlot(this.journal.words, at, child);
    this.setSlotCount(this.slotCount + 1);
  }

  /** Removes the slots in `[from, to)` and their bodies. */
  removeSlots(from: number, to: number): void {
    const bodyAt = this.bodyAt(from);
    const bodyBytes = to === from + 1 ? this.bodyBytes(from) : this.bodyAt(to) - bodyAt;
    if (bodyBytes > 0) this.splice(bodyAt, bodyBytes, 0);
    this.splice(this.slotAt(from), (to - from) * this.slotBytes, 0);
    this.setSlotCount(this.slotCount - (to - from));
  }

  free(): void {
    this.root.head.freePage(this.page, this.end - this.start);
  }
}
