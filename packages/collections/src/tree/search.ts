/**
 * Searches within one node, by key or by rank. Each search leaves its result in `node.index`.
 *
 * A separator is greater than all keys to its left, and not greater than any key to its right. The exception is a
 * separator of `MAX_KEY_PREFIX_BYTES`, which may have been cut off: keys that begin with it may lie on both sides.
 */
import { compareBytes, equalBytes } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import type { ByteSpan } from '../pages/span.ts';
import { compareWithEntry, inlineKeyLength, MAX_KEY_PREFIX_BYTES } from './entry.ts';
import { INNER_SLOT_BYTES, LEAF_SLOT_BYTES, Node } from './node.ts';

/** A node is smaller than 64 KiB, so the index of a slot fits into these bits. */
const INDEX_BITS = 13;

/** Finds the first entry whose key is at least `key`, and returns whether it is equal. `prefix` is `prefixOf(key)`. */
export function searchLeaf(leaf: Node, key: ByteSpan, prefix: number): boolean {
  const { words } = leaf;
  const slots = leaf.slotAt(0);
  let low = 0;
  let high = leaf.slotCount;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = words.getUint32(slots + middle * LEAF_SLOT_BYTES);
    const order = prefix === other ? compareWithEntry(key, leaf, middle) : prefix < other ? -1 : 1;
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
  const { words } = node;
  const slots = node.slotAt(0);
  let low = 1;
  let high = node.slotCount;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const other = words.getUint32(slots + middle * INNER_SLOT_BYTES);
    if (prefix === other ? isBeforeChild(key, node, middle) : prefix < other) high = middle;
    else low = middle + 1;
  }
  node.index = low - 1;
}

function isBeforeChild(key: ByteSpan, node: Node, index: number): boolean {
  const at = node.bodyAt(index);
  const length = node.bodyBytes(index);
  const order = compareBytes(key.bytes, key.start, Math.min(key.end, key.start + length), node.bytes, at, at + length);
  if (order !== 0 || length < MAX_KEY_PREFIX_BYTES) return order < 0;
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
