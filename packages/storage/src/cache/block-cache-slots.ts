/**
 * The slots of the block cache. Each holds a block with its table number and offset. The slots of a table are linked in
 * a list, so dropping a table touches no other slots. Metadata is kept in typed arrays to avoid an object per slot.
 */
import { enlarged } from '@torc/base/bytes';
const NONE = -1;
const FIRST_SLOTS = 64;

export class BlockCacheSlots {
  readonly #blocks: (Uint8Array | undefined)[] = [];
  #tableNumbers = new Uint32Array(0);
  /** Each block's offset in its table file. Stored as Float64, because an offset may exceed 2^32. */
  #offsets = new Float64Array(0);
  /** Doubly linked list of each table's slots. In a free slot, `next` links the free list. */
  #next = new Int32Array(0);
  #previous = new Int32Array(0);
  readonly #firstOfTable = new Map<number, number>();
  #firstFree = NONE;

  /** Total number of slots, including free ones. */
  get capacity(): number {
    return this.#next.length;
  }

  get isFull(): boolean {
    return this.#firstFree === NONE;
  }

  grow(): void {
    const old = this.capacity;
    const slots = Math.max(FIRST_SLOTS, old * 2);
    this.#tableNumbers = enlarged(this.#tableNumbers, slots);
    this.#offsets = enlarged(this.#offsets, slots);
    this.#next = enlarged(this.#next, slots);
    this.#previous = enlarged(this.#previous, slots);
    for (let slot = old; slot < slots; slot += 1) this.#next[slot] = slot + 1 < slots ? slot + 1 : this.#firstFree;
    for (let slot = old; slot < slots; slot += 1) this.#blocks.push(undefined);
    this.#firstFree = old;
  }

  /** Stores the block and returns its slot. A free slot must exist. */
  add(tableNumber: number, offset: number, block: Uint8Array): number {
    const slot = this.#firstFree;
    this.#firstFree = this.#next[slot] as number;
    this.#tableNumbers[slot] = tableNumber;
    this.#offsets[slot] = offset;
    this.#blocks[slot] = block;
    const first = this.#firstOfTable.get(tableNumber) ?? NONE;
    this.#next[slot] = first;
    this.#previous[slot] = NONE;
    if (first !== NONE) this.#previous[first] = slot;
    this.#firstOfTable.set(tableNumber, slot);
    return slot;
  }

  remove(slot: number): void {
    const next = this.#next[slot] as number;
    const previous = this.#previous[slot] as number;
    if (next !== NONE) this.#previous[next] = previous;
    if (previous !== NONE) this.#next[previous] = next;
    else if (next !== NONE) this.#firstOfTable.set(this.tableNumberOf(slot), next);
    else this.#firstOfTable.delete(this.tableNumberOf(slot));
    this.#blocks[slot] = undefined;
    this.#next[slot] = this.#firstFree;
    this.#firstFree = slot;
  }

  holds(slot: number, tableNumber: number, offset: number): boolean {
    return this.#offsets[slot] === offset && this.#tableNumbers[slot] === tableNumber;
  }

  blockAt(slot: number): Uint8Array {
    return this.#blocks[slot] as Uint8Array;
  }

  tableNumberOf(slot: number): number {
    return this.#tableNumbers[slot] as number;
  }

  offsetOf(slot: number): number {
    return this.#offsets[slot] as number;
  }

  /** Returns one of the table's slots, or -1 if it has none. */
  firstOf(tableNumber: number): number {
    return this.#firstOfTable.get(tableNumber) ?? NONE;
  }
}
