/**
 * A position in a tree: at an entry, or between two entries.
 *
 * An edit of a tree invalidates the position of all its cursors, including the one that made it. Edits of the
 * collection's other trees do not. A span that a cursor returns points into a page, and is invalid after the next edit
 * anywhere in the collection. It may still be passed to that edit. Use `ByteSpan.copy` to keep it for longer.
 */
import { assert } from '@torc/base/assert';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { type ByteSpan, EMPTY_SPAN } from '../pages/span.ts';
import { freeOverflowPages, keyOf, valueLength, valueOf } from './entry.ts';
import { insertEntry, replaceValue } from './insertion.ts';
import { insertIntoLeaf, mergeIntoLeaf, type TreeEdit } from './leaf-merge.ts';
import { Node } from './node.ts';
import { removeNodeSlots } from './removal.ts';
import type { Root } from './root.ts';
import {
  isLeafAround,
  searchLeafLinearly,
  searchInner,
  searchLeaf,
  searchPrefixOf,
  findChildByRank,
  UnsortedLeafIndex,
} from './search.ts';

/** A subtree that no longer belongs to its tree, and whose pages have not been freed yet. */
export interface Subtree {
  readonly page: number;
  readonly level: number;
  readonly count: number;
}

/** A path starts with room for this many nodes, because growing an array is slow. */
const USUAL_PATH_LENGTH = 4;

/** An index of an unsorted leaf costs about as much as this many linear searches, and gains nothing in a short leaf. */
const FINDS_BEFORE_INDEX = 12;
const MIN_INDEXED_SLOTS = 16;

export class Cursor {
  readonly #root: Root;
  /** The nodes from the root to the leaf, which is at `#depth`. */
  readonly #path = new Array<Node>(USUAL_PATH_LENGTH);
  #depth = 0;
  #leaf: Node;
  #treeEdits = -1;
  #headEdits = -1;
  /** Counts the calls of `findUnsorted` since the last edit. After `FINDS_BEFORE_INDEX`, they use a hash table. */
  #unsortedFinds = 0;
  #unsortedIndex: UnsortedLeafIndex | undefined;

  constructor(root: Root) {
    this.#root = root;
    this.#leaf = new Node(root);
    this.#path[0] = this.#leaf;
  }

  /** Moves to the entry with this key. If there is none, returns false, and `insert` will put the key in its place. */
  find(key: ByteSpan): boolean {
    const prefix = searchPrefixOf(key);
    // A search for a nearby key, as in an intersection, stays in its leaf.
    let node = this.#isPathOpen() && isLeafAround(this.#leaf, prefix) ? this.#leaf : this.#openRoot();
    while (node.level > 0) {
      searchInner(node, key, prefix);
      node = this.#descend();
    }
    return searchLeaf(node, key, prefix);
  }

  /**
   * Like `find`, for a tree that lies in the head and is not sorted. `insert` will append an absent key. The first
   * `skippedBytes` of the stored keys are ignored; all calls must pass the same number.
   */
  findUnsorted(key: ByteSpan, skippedBytes = 0): boolean {
    const leaf = this.#openRoot();
    if ((this.#unsortedFinds += 1) <= FINDS_BEFORE_INDEX || leaf.slotCount < MIN_INDEXED_SLOTS)
      return searchLeafLinearly(leaf, key, skippedBytes);
    return (this.#unsortedIndex ??= new UnsortedLeafIndex(leaf, skippedBytes)).search(leaf, key);
  }

  /** Moves to the first entry whose key is at least `key`. If there is none, moves to the end and returns false. */
  seek(key: ByteSpan): boolean {
    return this.find(key) || this.#leaf.index < this.#leaf.slotCount || this.#enterNextLeaf();
  }

  /**
   * Moves to the entry with this rank, counted from 0. If it equals the tree's count, moves to the end and returns
   * false.
   */
  seekRank(rank: number): boolean {
    assert(rank >= 0 && rank <= this.#root.count, 'a rank must lie within its tree');
    let node = this.#openRoot();
    let rest = rank;
    while (node.level > 0) {
      rest = findChildByRank(node, rest);
      node = this.#descend();
    }
    node.index = rest;
    return rest < node.slotCount;
  }

  /** Like `seekRank`, for a cursor that has a position. The pages that both paths share are not read again. */
  moveToRank(rank: number): boolean {
    assert(rank >= 0 && rank <= this.#root.count, 'a rank must lie within its tree');
    this.#current();
    this.#depth = 0;
    let node = this.#path[0] as Node;
    let rest = rank;
    for (let isShared = true; node.level > 0;) {
      const { index } = node;
      rest = findChildByRank(node, rest);
      isShared &&= node.index === index;
      node = isShared ? (this.#path[(this.#depth += 1)] as Node) : this.#descend();
    }
    node.index = rest;
    return rest < node.slotCount;
  }

  /** Moves to the next entry. After the last one, moves to the end and returns false. */
  next(): boolean {
    const leaf = this.#current();
    if (leaf.index < leaf.slotCount) leaf.index += 1;
    return leaf.index < leaf.slotCount || this.#enterNextLeaf();
  }

  /** Moves to the entry before the position. If there is none, stays and returns false. */
  previous(): boolean {
    if (this.#current().index === 0 && !this.#enterPreviousLeaf()) return false;
    this.#leaf.index -= 1;
    return true;
  }

  /** The number of entries before the position. */
  rank(): number {
    let rank = this.#current().index;
    for (let at = 0; at < this.#depth; at += 1) {
      const node = this.#path[at] as Node;
      const { count, index, slotCount } = node;
      rank += 2 * index <= slotCount ? node.countOf(0, index) : count - node.countOf(index, slotCount);
    }
    return rank;
  }

  key(): ByteSpan {
    const leaf = this.#atEntry();
    return keyOf(leaf, leaf.index, leaf.bodyAt(leaf.index));
  }

  value(): ByteSpan {
    const leaf = this.#atEntry();
    return valueOf(leaf, leaf.index, leaf.bodyAt(leaf.index));
  }

  /**
   * Whether the values of the `count` entries from the position on have at least `minBytes`. The entries must exist.
   * The cursor must be positioned again afterwards.
   */
  valuesFill(count: number, minBytes: number): boolean {
    let leaf = this.#atEntry();
    let sizeBytes = 0;
    for (let left = count; left > 0 && sizeBytes < minBytes; left -= 1) {
      if (leaf.index === leaf.slotCount) {
        this.#enterNextLeaf();
        leaf = this.#atEntry();
      }
      sizeBytes += valueLength(leaf, leaf.index);
      leaf.index += 1;
    }
    return sizeBytes >= minBytes;
  }

  /**
   * Inserts an entry before the position. In a sorted tree the position must be the result of `find` for this key, or
   * the end if the key is greater than all others.
   */
  insert(key: ByteSpan, value: ByteSpan): void {
    this.#current();
    insertEntry(this.#path, this.#depth, key, value);
  }

  /** Like `insert` with an empty key, for one or more of the values from `first` on. See `insertIntoLeaf`. */
  insertValues(values: readonly ByteSpan[], first: number, isReverse: boolean): number {
    this.#current();
    const count = first + 1 < values.length ? insertIntoLeaf(this.#path, this.#depth, values, first, isReverse) : 0;
    if (count === 0) this.insert(EMPTY_SPAN, values[first] as ByteSpan);
    return Math.max(count, 1);
  }

  /** Makes one or more of the edits from `first` on, whose keys must ascend. Returns their number. */
  merge(edits: readonly TreeEdit[], first: number): number {
    const { key, value } = edits[first] as TreeEdit;
    const isPresent = this.find(key);
    const count = mergeIntoLeaf(this.#path, this.#depth, edits, first, isPresent);
    if (count > 0) return count;
    if (isPresent) this.replace(value as ByteSpan);
    else this.insert(key, value as ByteSpan);
    return 1;
  }

  replace(value: ByteSpan): void {
    this.#atEntry();
    replaceValue(this.#path, this.#depth, value);
  }

  /**
   * Removes up to `maxCount` entries from the position on, as far as they lie in one leaf. Returns their number.
   * `onRemove` is first called with each of their keys, and must not edit this tree.
   */
  remove(maxCount = 1, onRemove?: (key: ByteSpan) => void): number {
    const leaf = this.#atEntry();
    const count = Math.min(maxCount, leaf.slotCount - leaf.index);
    for (let index = leaf.index; onRemove !== undefined && index < leaf.index + count; index += 1) {
      onRemove(keyOf(leaf, index, leaf.bodyAt(index)));
      // The callback may have moved the root within the head.
      this.#current();
    }
    freeOverflowPages(leaf, leaf.index, leaf.index + count);
    // A leaf at an end of the tree is usually being drained, as in a queue, so merging it would be wasted work.
    removeNodeSlots(this.#path, this.#depth, count, count === maxCount && !this.#isAtEdge(count));
    return count;
  }

  /**
   * Detaches the largest subtree that starts at the position and has at most `maxCount` entries. Returns `undefined`,
   * and changes nothing, if there is none.
   */
  detach(maxCount: number): Subtree | undefined {
    this.#atEntry();
    const path = this.#path;
    let top = this.#depth + 1;
    while (top > 1 && (path[top - 1] as Node).index === 0 && (path[top - 1] as Node).count <= maxCount) top -= 1;
    if (top > this.#depth) return undefined;
    const { page, level, count } = path[top] as Node;
    // A merge would refill the node with the next children to detach, and the caller would visit them all.
    removeNodeSlots(path, top - 1, 1, false);
    return { page, level, count };
  }

  /** The path through a collection that has never been edited stays open. */
  #isPathOpen(): boolean {
    const { head } = this.#root;
    if (head.edits !== 0 || this.#headEdits !== 0) return false;
    head.assertNotReleased();
    return true;
  }

  #openRoot(): Node {
    const { edits, head } = this.#root;
    const node = this.#path[0] as Node;
    this.#depth = 0;
    if (this.#isPathOpen()) return (this.#leaf = node);
    if (this.#treeEdits !== edits) {
      this.#treeEdits = edits;
      this.#unsortedFinds = 0;
      this.#unsortedIndex = undefined;
    }
    this.#headEdits = head.edits;
    return (this.#leaf = node.openRoot());
  }

  /** Extends the path by the child at the position of its last node. */
  #descend(): Node {
    const parent = this.#path[this.#depth] as Node;
    this.#depth += 1;
    const child = (this.#path[this.#depth] ??= new Node(this.#root));
    const isOpen = this.#headEdits === 0 && child.page === parent.pageAt(parent.index);
    return (this.#leaf = isOpen ? child : child.openChild(parent, parent.index));
  }

  #enterNextLeaf(): boolean {
    let at = this.#depth - 1;
    while (at >= 0 && (this.#path[at] as Node).index === (this.#path[at] as Node).slotCount - 1) at -= 1;
    this.#checkCounts(at + 1);
    if (at < 0) return false;
    (this.#path[at] as Node).index += 1;
    this.#depth = at;
    do this.#descend().index = 0;
    while (this.#leaf.level > 0);
    return true;
  }

  /** Moves to the end of the previous leaf. */
  #enterPreviousLeaf(): boolean {
    let at = this.#depth - 1;
    while (at >= 0 && (this.#path[at] as Node).index === 0) at -= 1;
    this.#checkCounts(at + 1);
    if (at < 0) return false;
    (this.#path[at] as Node).index -= 1;
    this.#depth = at;
    for (let node = this.#descend(); ; node = this.#descend()) {
      node.index = node.level === 0 ? node.slotCount : node.slotCount - 1;
      if (node.level === 0) return true;
    }
  }

  /**
   * Verifies the counts of the path's inner nodes from this depth on. That would be too slow for every descent, so it
   * is done when a walk leaves a node, and when an expected entry is missing.
   */
  #checkCounts(fromDepth: number): void {
    for (let at = fromDepth; at < this.#depth; at += 1) {
      const node = this.#path[at] as Node;
      if (node.countOf(0, node.slotCount) !== node.count)
        throw new DamagedCollectionError('a node has the wrong count');
    }
  }

  /** Whether the `count` entries from the position on are the first or the last of the tree. */
  #isAtEdge(count: number): boolean {
    let isFirst = this.#leaf.index === 0;
    let isLast = this.#leaf.index + count === this.#leaf.slotCount;
    for (let at = 0; at < this.#depth; at += 1) {
      const { index, slotCount } = this.#path[at] as Node;
      isFirst &&= index === 0;
      isLast &&= index === slotCount - 1;
    }
    return isFirst || isLast;
  }

  /** Returns the leaf. An edit of another tree may have moved the root within the head, so it is opened again. */
  #current(): Node {
    const root = this.#root;
    root.head.assertNotReleased();
    assert(this.#treeEdits === root.edits, 'a cursor must be positioned after each edit of its tree');
    if (this.#headEdits !== root.head.edits) {
      this.#headEdits = root.head.edits;
      (this.#path[0] as Node).openRoot();
    }
    return this.#leaf;
  }

  #atEntry(): Node {
    const leaf = this.#current();
    if (leaf.index >= leaf.slotCount) this.#checkCounts(0);
    assert(leaf.index < leaf.slotCount, 'the cursor must be at an entry');
    return leaf;
  }
}
