/**
 * Which blocks of a table lie in a hole as a whole: a walk passes them over and never reads them. That matters where the
 * hole is there because the block is damaged; elsewhere it saves reading.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import { INDEX_ENTRY_BYTES, indexCount, TOP_ENTRY_BYTES } from './index-block.ts';
import { behind, separatorAt } from './separators.ts';
import type { Table } from './table.ts';

export class BlockHoles {
  readonly #table: Table;
  readonly #holes: readonly KeyRange[];

  /** `holes` sorted and disjoint. */
  constructor(table: Table, holes: readonly KeyRange[]) {
    this.#table = table;
    this.#holes = holes;
  }

  get isEmpty(): boolean {
    return this.#holes.length === 0;
  }

  /** Whether a partition does: not even its index is read. */
  hasPartition(partition: number): boolean {
    if (this.isEmpty) return false;
    const { topIndex, partitions } = this.#table;
    return this.#covers(this.#startOf(partition), separatorAt(topIndex, partitions, partition, TOP_ENTRY_BYTES));
  }

  /** Whether a block of data does, by the index of its partition. */
  hasBlock(index: Uint8Array, partition: number, block: number): boolean {
    if (this.isEmpty) return false;
    const count = indexCount(index);
    const start =
      block === 0 ? this.#startOf(partition) : behind(separatorAt(index, count, block - 1, INDEX_ENTRY_BYTES));
    return this.#covers(start, separatorAt(index, count, block, INDEX_ENTRY_BYTES));
  }

  #startOf(partition: number): Uint8Array {
    const { topIndex, partitions, meta } = this.#table;
    return partition === 0 ? meta.firstKey : behind(separatorAt(topIndex, partitions, partition - 1, TOP_ENTRY_BYTES));
  }

  /** Whether one hole has all keys from `start` up to `last`, both included. */
  #covers(start: Uint8Array, last: Uint8Array): boolean {
    return this.#holes.some(
      ({ from, to }) => compareKeys(from, start) <= 0 && (to === undefined || compareKeys(last, to) < 0),
    );
  }
}
