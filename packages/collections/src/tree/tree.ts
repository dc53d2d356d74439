/**
 * A counted B+tree. Its entries have a key and a value, and can be reached by key or by rank in O(log n). Keys are
 * unique and sorted by their bytes, or else all empty, as in a list. See `cursor.ts` for how long spans stay valid.
 *
 * Invariants:
 * 1. All leaves have the same depth, and only the root may be empty.
 * 2. An inner slot holds the exact number of entries below it.
 * 3. Every edit also rewrites the head.
 */
import type { ByteSpan } from '../pages/span.ts';
import { Cursor } from './cursor.ts';
import { LEAF_SLOT_BYTES } from './node.ts';
import type { Root } from './root.ts';

export class Tree {
  declare readonly root: Root;
  /** The cursor that this class's methods share. */
  #sharedCursor: Cursor | undefined;

  constructor(root: Root) {
    this.root = root;
  }

  get count(): number {
    return this.root.count;
  }

  /** Returns a new cursor, which has no position yet. */
  cursor(): Cursor {
    return new Cursor(this.root);
  }

  cursorAt(rank: number): Cursor {
    const cursor = this.cursor();
    cursor.seekRank(rank);
    return cursor;
  }

  /** Whether a tree that lies in the head would still do so with `addedCount` more entries of `addedBytes` in all. */
  fitsInHead(addedCount: number, addedBytes: number): boolean {
    const { head, sizeBytes } = this.root;
    return sizeBytes + addedCount * LEAF_SLOT_BYTES + addedBytes <= head.store.sizes.rootBytes;
  }

  get(key: ByteSpan): ByteSpan | undefined {
    const cursor = this.#cursor();
    return cursor.find(key) ? cursor.value() : undefined;
  }

  /** Returns the number of keys that are less than `key`. */
  rankOf(key: ByteSpan): number {
    const cursor = this.#cursor();
    cursor.find(key);
    return cursor.rank();
  }

  /** Adds an entry or replaces its value. Returns whether it was added. */
  put(key: ByteSpan, value: ByteSpan): boolean {
    const cursor = this.#cursor();
    const isNew = !cursor.find(key);
    if (isNew) cursor.insert(key, value);
    else cursor.replace(value);
    return isNew;
  }

  /** Inserts an entry so that it has this rank. In a sorted tree, the rank must be the tree's count. */
  insertAt(rank: number, key: ByteSpan, value: ByteSpan): void {
    const cursor = this.#cursor();
    cursor.seekRank(rank);
    cursor.insert(key, value);
  }

  /** Returns whether the key was present. */
  delete(key: ByteSpan): boolean {
    const cursor = this.#cursor();
    const isPresent = cursor.find(key);
    if (isPresent) cursor.remove();
    return isPresent;
  }

  /** Removes `count` entries from rank `first` on, and frees their pages. See also `Collection.trim`. */
  removeRange(first: number, count: number): void {
    const cursor = this.#cursor();
    for (let left = count; left > 0; left -= cursor.remove(left)) cursor.seekRank(first);
  }

  #cursor(): Cursor {
    return (this.#sharedCursor ??= new Cursor(this.root));
  }
}
