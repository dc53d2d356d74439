/**
 * Receives the steps of a read that is being explained. It is passed down the normal read path, so an explanation
 * cannot differ from a real read.
 */
export interface ReadTrace {
  /**
   * Reports that the read searched a memtable. `frozen` identifies it: 0 is the active memtable, 1 the newest frozen
   * one, 2 the next older one, and so on.
   */
  memtable(frozen: number, verdict: 'absent' | 'whole'): void;
  /** The last flushed memtable, which is kept as a cache, was searched. */
  keptMemtable(verdict: 'absent' | 'hit'): void;
  recordCache(verdict: 'absent' | 'hit'): void;
  /**
   * Reports that the read considered a table. `verdict` is the result of the search, or the reason for skipping the
   * table, such as its key range or its Bloom filter.
   */
  table(number: number, rank: number, verdict: TableLookupVerdict): void;
  /** A block was found in memory, or read from the disk in `tookMs`. */
  block(table: number, offset: number, bytes: number, source: 'memory' | 'disk', tookMs: number): void;
}

export type TableLookupVerdict =
  | 'outside its bounds'
  | 'in a dropped range'
  | 'absent by its filter'
  | 'absent (Bloom filter false positive)'
  | 'absent (the table has no Bloom filter)'
  | 'whole'
  | 'damaged';
