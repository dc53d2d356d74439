/**
 * Determines which blocks of a table a scan can skip. A table may have "holes": key ranges in which its entries are
 * ignored, because they have been compacted or dropped. A block that lies entirely within a hole is skipped. This saves
 * reads, and keeps a scan from failing on a damaged block in a hole.
 */
import { compareKeys, type KeyRange } from '../key.ts';
import { INDEX_ENTRY_BYTES, indexEntryCount } from './index-block.ts';
import { partitionSeparator, partitionStart, successorKey, indexSeparatorKeyAt } from './separators.ts';
import type { Table } from './table.ts';

export class ObsoleteBlockDetector {
  readonly #table: Table;
  readonly #holes: readonly KeyRange[];

  /** `holes` are the key ranges in which the table's entries are ignored. They must be sorted and disjoint. */
  constructor(table: Table, holes: readonly KeyRange[]) {
    this.#table = table;
    this.#holes = holes;
  }

  get isEmpty(): boolean {
    return this.#holes.length === 0;
  }

  /**
   * Whether a scan can skip a whole index partition without reading its index. It can if all of the partition's keys
   * lie in a key range whose entries in this table are obsolete, because they have been compacted or dropped.
   */
  hasPartition(partition: number): boolean {
    if (this.isEmpty) return false;
    return this.#covers(partitionStart(this.#table, partition), partitionSeparator(this.#table, partition));
  }

  /**
   * Whether all keys of a data block lie in a key range that has been compacted or dropped from the table. `index` is
   * the index block that lists the data block.
   */
  hasBlock(index: Uint8Array, partition: number, block: number): boolean {
    if (this.isEmpty) return false;
    const count = indexEntryCount(index);
    const start =
      block === 0
        ? partitionStart(this.#table, partition)
        : successorKey(indexSeparatorKeyAt(index, count, block - 1, INDEX_ENTRY_BYTES));
    return this.#covers(start, indexSeparatorKeyAt(index, count, block, INDEX_ENTRY_BYTES));
  }

  /**
   * Whether all keys from `start` to `last`, inclusive, lie in a single one of the table's ignored key ranges
   * (`holes`).
   */
  #covers(start: Uint8Array, last: Uint8Array): boolean {
    return this.#holes.some(
      ({ from, to }) => compareKeys(from, start) <= 0 && (to === undefined || compareKeys(last, to) < 0),
    );
  }
}
