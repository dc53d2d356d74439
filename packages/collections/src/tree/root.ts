/** The place of one tree in its collection's head. */
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { type CollectionHeadRecord, TREE_HEADER_BYTES } from '../pages/head.ts';

export class Root {
  declare readonly head: CollectionHeadRecord;
  /** The number of entries in the tree. */
  declare count: number;
  /** The size of the root node. */
  declare sizeBytes: number;
  /** Counts the edits of the tree. A cursor's position is outdated when this number changes. */
  edits = 0;
  /** The tree that precedes this one in the head. */
  readonly #previous: Root | undefined;
  #savedBytes: number;

  constructor(head: CollectionHeadRecord, previous: Root | undefined) {
    this.head = head;
    this.#previous = previous;
    const { words, start, end } = head.content();
    const at = start + this.nodeAt;
    if (at > end) throw new DamagedCollectionError('the head is truncated');
    this.count = words.getUint32(at - TREE_HEADER_BYTES, true);
    this.sizeBytes = this.#savedBytes = words.getUint16(at - 2, true);
    if (at + this.sizeBytes > end) throw new DamagedCollectionError('the head is truncated');
  }

  /** The offset of the root node in the head. */
  get nodeAt(): number {
    const previous = this.#previous;
    return TREE_HEADER_BYTES + (previous === undefined ? this.head.treesAt : previous.nodeAt + previous.sizeBytes);
  }

  /**
   * Ends an edit that added `addedCount` entries, which may be negative. The head is rewritten even if none of its
   * bytes changed, so that the key's own record shows every change of the collection.
   */
  finishEdit(addedCount: number): void {
    const { head } = this;
    this.edits += 1;
    if (addedCount === 0 && this.sizeBytes === this.#savedBytes) {
      if (head.edits === 0) head.splice(0, 0, 0);
      return;
    }
    this.count += addedCount;
    this.#savedBytes = this.sizeBytes;
    const at = head.splice(this.nodeAt - TREE_HEADER_BYTES, TREE_HEADER_BYTES, TREE_HEADER_BYTES);
    const { words } = head.journal;
    words.setUint32(at, this.count, true);
    words.setUint16(at + 4, this.sizeBytes, true);
  }
}
