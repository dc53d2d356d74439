/**
 * Helpers for the separator keys in an SSTable's index. A block's separator is at or above every key in that block, and
 * below every key in the next block.
 */
import { indexEntryAt, indexEntryEnd } from './index-block.ts';

export function indexSeparatorKeyAt(block: Uint8Array, count: number, i: number, entryBytes: number): Uint8Array {
  return block.slice(indexEntryAt(block, count, i) + entryBytes, indexEntryEnd(block, count, i));
}

/** Returns the smallest key above `key`. */
export function successorKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}
