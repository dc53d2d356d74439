/**
 * A hash, list, set, sorted set, stream, JSON document or paged string, opened for one command. It consists of some
 * fixed-size fields and some trees, whose meaning its type defines.
 *
 * Every collection has one more tree than its type uses. This last tree lists the subtrees that `trim` has detached,
 * until `freeDetached` has freed their pages. Its keys are empty, and each value is:
 *
 *     u8 index of the tree that the subtree came from | u8 level | u48 page | u32 number of entries
 *
 * A command must not have two objects for the same key while it changes one of them.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { allocateSlabByteRange } from '@torc/base/slab';
import { DamagedCollectionError } from './pages/damaged-collection-error.ts';
import { TYPE_METADATA_OFFSET, CollectionHeadRecord, readPageNumber, writePageNumber } from './pages/head.ts';
import { pagesInMap } from './pages/page-map.ts';
import { COLLECTION_OWNER_KEY_PAGE_NUMBER, type PageStore } from './pages/page-store.ts';
import { EMPTY_SPAN, ByteSpan } from './pages/span.ts';
import { verifyAndListPages } from './tree/check.ts';
import type { Subtree } from './tree/cursor.ts';
import { freeOverflowPages, keyOf } from './tree/entry.ts';
import { Node } from './tree/node.ts';
import { Root } from './tree/root.ts';
import { Tree } from './tree/tree.ts';

interface Detached extends Subtree {
  readonly treeIndex: number;
}

const DETACHED_BYTES = 12;

export class Collection {
  readonly head: CollectionHeadRecord;
  /** Whether the key had no value. It gets one only if the collection is edited. */
  readonly isNew: boolean;
  /** The first `#openedCount` trees. The array has its full length from the start, because growing it is slow. */
  readonly #trees: Tree[];
  #openedCount = 0;

  constructor(store: PageStore, head: ByteRange, isNew: boolean) {
    this.head = new CollectionHeadRecord(store, head);
    this.isNew = isNew;
    this.#trees = new Array<Tree>(this.head.treeCount);
  }

  get isChanged(): boolean {
    return this.head.edits > 0;
  }

  tree(index: number): Tree {
    const trees = this.#trees;
    if (index >= this.head.treeCount) throw new DamagedCollectionError('a tree is missing');
    for (let at = this.#openedCount; at <= index; at += 1) {
      trees[at] = new Tree(new Root(this.head, at === 0 ? undefined : (trees[at - 1] as Tree).root));
      this.#openedCount = at + 1;
    }
    return trees[index] as Tree;
  }

  /** Returns `length` bytes of the type's own fields. They are zero in a new collection. */
  field(offset: number, length: number): ByteSpan {
    const { bytes, words, start } = this.head.fields();
    return new ByteSpan(
      bytes,
      start + TYPE_METADATA_OFFSET + offset,
      start + TYPE_METADATA_OFFSET + offset + length,
      words,
    );
  }

  /** Overwrites a part of the type's own fields. */
  setField(offset: number, value: ByteSpan): void {
    const { head } = this;
    const at = head.splice(TYPE_METADATA_OFFSET + offset, value.length, value.length);
    value.copyTo(head.journal.bytes, head.journal.words, at);
  }

  /**
   * Removes `count` entries of a tree, from rank `first` on, in O(log n). The pages of a large range are only detached.
   * `onRemove` is called with the key of each entry that is removed at once, and must not edit this tree.
   */
  trim(treeIndex: number, first: number, count: number, onRemove?: (key: ByteSpan) => void): void {
    const tree = this.tree(treeIndex);
    const detaches = count > this.head.store.sizes.directRemovals;
    const cursor = tree.cursor();
    for (let left = count; left > 0;) {
      cursor.seekRank(first);
      const subtree = detaches ? cursor.detach(left) : undefined;
      if (subtree !== undefined) this.#pushDetached({ ...subtree, treeIndex });
      // Removing entries singly would refill the leaf from its neighbour, so no subtree would ever start at `first`.
      left -= subtree?.count ?? cursor.remove(left, onRemove);
    }
    const { identity, store } = this.head;
    if (detaches && identity !== undefined) store.detached?.(identity);
  }

  get hasDetached(): boolean {
    return this.#detachedTree().count > 0;
  }

  /**
   * Frees one node of a detached subtree, with its overflow pages. If the node is a leaf, `onRemove` is called with
   * each of its keys, and may edit the collection. Call this method only if `hasDetached` is true.
   */
  freeDetached(onRemove?: (treeIndex: number, key: ByteSpan) => void): void {
    const stack = this.#detachedTree();
    const cursor = stack.cursorAt(stack.count - 1);
    const { treeIndex, level, page, count } = decodeDetached(cursor.value());
    const node = new Node(stack.root).openPage(page, level, count);
    cursor.remove();
    for (let index = 0; index < node.slotCount; index += 1) {
      if (level === 0) onRemove?.(treeIndex, keyOf(node, index, node.bodyAt(index)));
      else this.#pushDetached({ treeIndex, level: level - 1, page: node.pageAt(index), count: node.countAt(index) });
    }
    if (level === 0) freeOverflowPages(node, 0, node.slotCount);
    node.free();
  }

  /** Frees the owner page if all trees are empty, so that deleting the key leaves nothing for the collector. */
  releaseIfEmpty(): void {
    const { head } = this;
    if (head.identity === undefined) return;
    for (let index = 0; index < head.treeCount; index += 1) if (this.tree(index).count > 0) return;
    head.freePage(COLLECTION_OWNER_KEY_PAGE_NUMBER, 0);
  }

  /**
   * Yields the number of every page except the owner page, including detached ones, and verifies the structure on the
   * way. Throws a `DamagedCollectionError` at the first fault.
   */
  *pages(): Generator<number> {
    for (const number of this.head.hasPageMap ? pagesInMap(this.head) : []) {
      this.head.readPage(number);
      yield number;
    }
    for (let index = 0; index < this.head.treeCount; index += 1) {
      yield* verifyAndListPages(new Node(this.tree(index).root).openRoot());
    }
    const stack = this.#detachedTree();
    const cursor = stack.cursor();
    for (let isAtEntry = cursor.seekRank(0); isAtEntry; isAtEntry = cursor.next()) {
      const { page, level, count } = decodeDetached(cursor.value());
      yield* verifyAndListPages(new Node(stack.root).openPage(page, level, count));
    }
  }

  #detachedTree(): Tree {
    return this.tree(this.head.treeCount - 1);
  }

  #pushDetached({ treeIndex, level, page, count }: Detached): void {
    const { bytes, words, start, end } = allocateSlabByteRange(DETACHED_BYTES);
    bytes[start] = treeIndex;
    bytes[start + 1] = level;
    writePageNumber(words, start + 2, page);
    words.setUint32(start + 8, count, true);
    const stack = this.#detachedTree();
    stack.insertAt(stack.count, EMPTY_SPAN, new ByteSpan(bytes, start, end, words));
  }
}

function decodeDetached({ bytes, words, start, length }: ByteSpan): Detached {
  if (length !== DETACHED_BYTES || words === undefined)
    throw new DamagedCollectionError('a detached subtree is invalid');
  return {
    treeIndex: bytes[start] as number,
    level: bytes[start + 1] as number,
    page: readPageNumber(words, start + 2),
    count: words.getUint32(start + 8, true),
  };
}
