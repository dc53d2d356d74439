/**
 * Helpers for the separator keys in an SSTable's index. A block's separator is at or above every key in that block, and
 * below every key in the next block.
 */
import { indexEntryAt, indexEntryEnd, TOP_INDEX_ENTRY_BYTES } from './index-block.ts';
import type { Table } from './table.ts';

export function indexSeparatorKeyAt(block: Uint8Array, count: number, i: number, entryBytes: number): Uint8Array {
  return block.slice(indexEntryAt(block, count, i) + entryBytes, indexEntryEnd(block, count, i));
}

/** Returns the separator of an index partition. */
export function partitionSeparator({ topIndex, partitions }: Table, partition: number): Uint8Array {
  return indexSeparatorKeyAt(topIndex, partitions, partition, TOP_INDEX_ENTRY_BYTES);
}

/** Returns the smallest key that an index partition can hold. */
export function partitionStart(table: Table, partition: number): Uint8Array {
  return partition === 0 ? table.meta.firstKey : successorKey(partitionSeparator(table, partition - 1));
}

/** Returns the smallest key above `key`. */
export function successorKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
