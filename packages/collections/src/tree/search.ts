/**
 * Searches within one node, by key or by rank. Each search leaves its result in `node.index`.
 *
 * A separator is greater than all keys to its left, and not greater than any key to its right. The exception is a
 * separator of `MAX_KEY_PREFIX_BYTES`, which may have been cut off: keys that begin with it may lie on both sides.
 */
import { equalBytes } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { ByteSpan } from '../pages/span.ts';
import { compareWithEntry, inlineKeyLength, MAX_KEY_PREFIX_BYTES } from './entry.ts';
import { keyPrefixOf, LEAF_SLOT_BYTES, Node, NODE_HEADER_BYTES } from './node.ts';

/** A node is smaller than 64 KiB, so the index of a slot fits into these bits. */
const INDEX_BITS = 13;

/** Returns the first 31 bits of a key. V8 would allocate a number of 32 bits each time that it is passed on. */
export function searchPrefixOf(key: ByteSpan): number {
  return keyPrefixOf(key) >>> 1;
}

function slotPrefix(node: Node, index: number): number {
  return node.words.getUint32(node.slotAt(index)) >>> 1;
}

/**
 * Returns the first slot from `first` on whose prefix is at least `prefix`. Each step chooses its half by arithmetic,
 * because the processor could not predict a branch.
 */
function firstSlotWithPrefix({ words, slotBytes, slotCount, start }: Node, first: number, prefix: number): number {
  // Both sizes of a slot are powers of two.
  const slotBits = 31 - Math.clz32(slotBytes);
  const beforeSlots = (start + NODE_HEADER_BYTES - slotBytes) | 0;
  let at = (beforeSlots + (first << slotBits)) | 0;
  for (let count = slotCount - first; count > 0; count >>= 1) {
    const halfBytes = ((count + 1) >> 1) << slotBits;
    const other = words.getInt32((at + halfBytes) | 0) >>> 1;
    at = (at + (halfBytes & ((other - prefix) >> 31))) | 0;
  }
  return (at - beforeSlots) >> slotBits;
}

/** Finds the first entry whose key is at least `key`, and returns whether it is equal. */
export function searchLeaf(leaf: Node, key: ByteSpan, prefix: number): boolean {
  let low = firstSlotWithPrefix(leaf, 0, prefix);
  let high = endOfPrefix(leaf, low, prefix);
  while (low < high) {
    const middle = (low + high) >>> 1;
    const order = compareWithSlot(key, prefix, leaf, middle);
    if (order === 0) {
      leaf.index = middle;
      return true;
    }
    if (order < 0) high = middle;
    else low = middle + 1;
  }
  leaf.index = low;
  return false;
}

/** Whether the node is a leaf that has both lower and higher prefixes, so that a key with this one belongs into it. */
export function isLeafAround(node: Node, prefix: number): boolean {
  const { level, slotCount } = node;
  return level === 0 && slotCount > 1 && prefix < slotPrefix(node, slotCount - 1) && prefix > slotPrefix(node, 0);
}

export function compareWithSlot(key: ByteSpan, prefix: number, leaf: Node, index: number): number {
  return prefix - slotPrefix(leaf, index) || compareWithEntry(key, leaf, index);
}

/** Returns an upper bound for the slots with this prefix, which begin at `first`. Usually there is at most one. */
function endOfPrefix(node: Node, first: number, prefix: number): number {
  const { slotCount } = node;
  if (first >= slotCount || slotPrefix(node, first) !== prefix) return first;
  return first + 1 < slotCount && slotPrefix(node, first + 1) === prefix ? slotCount : first + 1;
}

/**
 * Finds a key in a leaf that has no stubs, ignoring the first `skippedBytes` of each stored key. The leaf need not be
 * sorted. If the key is absent, the index is the end of the leaf.
 */
export function searchLeafLinearly(leaf: Node, key: ByteSpan, skippedBytes: number): boolean {
  const { bytes, words, slotCount } = leaf;
  const keyBytes = skippedBytes + key.end - key.start;
  // Fields often differ only at their end, so compare the last byte first.
  const lastByte = key.bytes[key.end - 1];
  let bodyAt = leaf.slotAt(slotCount);
  for (let index = 0, at = leaf.slotAt(0); index < slotCount; index += 1, at += LEAF_SLOT_BYTES) {
    const lengths = words.getInt32(at + 4, true);
    if (
      lengths >>> 16 === keyBytes &&
      (keyBytes === skippedBytes || bytes[bodyAt + keyBytes - 1] === lastByte) &&
      equalBytes(key.bytes, key.start, key.end, bytes, bodyAt + skippedBytes, bodyAt + keyBytes)
    ) {
      leaf.moveTo(index, bodyAt);
      return true;
    }
    bodyAt += lengths & 0xffff;
  }
  leaf.index = slotCount;
  return false;
}

/** A hash table for many searches in one unchanged leaf. It gives the same results as `searchLeafLinearly`. */
export class UnsortedLeafIndex {
  /** Each cell is 0, or the offset of a body within the leaf, shifted by `INDEX_BITS`, plus the index of its slot. */
  readonly #cells: number[];
  readonly #skippedBytes: number;

  constructor(leaf: Node, skippedBytes: number) {
    const cells = new Array<number>(4 << (31 - Math.clz32(leaf.slotCount))).fill(0);
    const mask = cells.length - 1;
    for (let index = 0, bodyAt = leaf.slotAt(leaf.slotCount); index < leaf.slotCount; index += 1) {
      // The hash needs no secret, because the size of a leaf bounds the cost of collisions.
      let cell = hash32(leaf.bytes, bodyAt + skippedBytes, bodyAt + inlineKeyLength(leaf, index), 0) & mask;
      while (cells[cell] !== 0) cell = (cell + 1) & mask;
      cells[cell] = ((bodyAt - leaf.start) << INDEX_BITS) | index;
      bodyAt += leaf.bodyBytes(index);
    }
    this.#cells = cells;
    this.#skippedBytes = skippedBytes;
  }

  search(leaf: Node, { bytes, start, end }: ByteSpan): boolean {
    const cells = this.#cells;
    const mask = cells.length - 1;
    for (let cell = hash32(bytes, start, end, 0) & mask; cells[cell] !== 0; cell = (cell + 1) & mask) {
      const index = (cells[cell] as number) & ((1 << INDEX_BITS) - 1);
      const bodyAt = leaf.start + ((cells[cell] as number) >> INDEX_BITS);
      if (
        equalBytes(bytes, start, end, leaf.bytes, bodyAt + this.#skippedBytes, bodyAt + inlineKeyLength(leaf, index))
      ) {
        leaf.moveTo(index, bodyAt);
        return true;
      }
    }
    leaf.index = leaf.slotCount;
    return false;
  }
}

/** Finds the child in which `key` belongs. */
export function searchInner(node: Node, key: ByteSpan, prefix: number): void {
  let low = firstSlotWithPrefix(node, 1, prefix);
  let high = endOfPrefix(node, low, prefix);
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBeforeChild(key, prefix, node, middle)) high = middle;
    else low = middle + 1;
  }
  node.index = low - 1;
}

/** Whether a key that does not belong before the leaf at the end of `path` belongs into it. */
export function isBeforeNextLeaf(path: readonly Node[], depth: number, key: ByteSpan, prefix: number): boolean {
  for (let at = depth - 1; at >= 0; at -= 1) {
    const node = path[at] as Node;
    if (node.index + 1 < node.slotCount) return isBeforeChild(key, prefix, node, node.index + 1);
  }
  return true;
}

function isBeforeChild(key: ByteSpan, prefix: number, node: Node, index: number): boolean {
  const other = slotPrefix(node, index);
  if (prefix !== other) return prefix < other;
  const at = node.bodyAt(index);
  const length = node.bodyBytes(index);
  if (length < MAX_KEY_PREFIX_BYTES) return key.compareWith(node.bytes, node.words, at, at + length) < 0;
  const order = key.slice(0, Math.min(key.length, length)).compare(node.span(at, at + length));
  if (order !== 0) return order < 0;
  const first = new Node(node.root).openChild(node, index);
  while (first.level > 0) first.openChild(first, 0);
  return compareWithEntry(key, first, 0) < 0;
}

/**
 * Finds the child that holds the entry with this rank, and returns the entry's rank within that child. A rank equal to
 * the node's count stands for the end of the last child.
 */
export function findChildByRank(node: Node, rank: number): number {
  const last = node.slotCount - 1;
  if (2 * rank < node.count) {
    for (let index = 0, rest = rank; index <= last; index += 1) {
      const count = node.countAt(index);
      node.index = index;
      if (rest < count) return rest;
      rest -= count;
    }
  } else {
    for (let index = last, first = node.count; index >= 0; index -= 1) {
      first -= node.countAt(index);
      node.index = index;
      if (rank >= first) return rank - first;
    }
  }
  throw new DamagedCollectionError('a node has fewer entries than its parent says');
}
