/**
 * Finds the keys whose values have expired, without scanning the key space (`docs/internals/expiry.md`).
 *
 * Every memtable chunk and table block has a lower bound on its expiry times. A search reads only the chunks and blocks
 * whose bound has passed, and then raises each bound to the next expiry time. The bounds are kept in memory, and are
 * discarded with their memtable or table.
 *
 * 1. A reported key is only a candidate, because a newer record may hide the expired one. The caller must read the key
 *    to confirm that it has expired.
 * 2. An entry is reported once per memtable or table that holds it. The caller must call `rewind` to have entries
 *    reported again if it could not delete one, or if it becomes responsible for expiring more keys.
 */
import type { KeyRange } from '../key.ts';
import { FIRST_ENTRY_OFFSET } from '../memtable/arena.ts';
import {
  ENTRY_HEADER_BYTES,
  entryBytes,
  isEntryReplacedOrRolledBack,
  entryKeyBytes,
  entryRecordBytes,
} from '../memtable/entry-layout.ts';
import type { RefCountedMemtable, MemtableSet } from '../memtable/memtable-set.ts';
import type { BlockStore } from '../read/block-store.ts';
import type { Table } from '../sstable/table.ts';
import type { VersionSet } from '../version/version-set.ts';
import type { LiveTable } from '../version/version.ts';
import { ExpiredKeyCollector, type ExpiredKeyQuery } from './expiry-search.ts';
import { TableExpiryTracker } from './table-expiry-tracker.ts';

const EVERYTHING: readonly KeyRange[] = [{ from: new Uint8Array(0) }];

export class ExpiryIndex {
  readonly #memtables: MemtableSet;
  readonly #versionSet: VersionSet;
  readonly #blocks: BlockStore;
  readonly #tables = new WeakMap<Table, TableExpiryTracker>();

  constructor(memtables: MemtableSet, versionSet: VersionSet, blocks: BlockStore) {
    this.#memtables = memtables;
    this.#versionSet = versionSet;
    this.#blocks = blocks;
  }

  /** Memory used to track the earliest expiry time in each part of each table. */
  get sizeBytes(): number {
    return this.#liveTables().reduce((sum, { table }) => sum + (this.#tables.get(table)?.sizeBytes ?? 0), 0);
  }

  /** Whether any memtable or table may hold a value that expired by `cutoffMs` and has not been reported yet. */
  isDue(cutoffMs: number): boolean {
    return (
      this.#allMemtables().some(({ memtable }) => memtable.expiries.earliestMs.some((ms) => ms <= cutoffMs)) ||
      this.#liveTables().some(({ table }) => this.#duePartitions(table, cutoffMs).length > 0)
    );
  }

  /**
   * Searches for keys whose values may have expired. It yields the keys found after each memtable chunk or table block
   * that it reads, so that the caller can pace the search.
   */
  async *search(search: ExpiredKeyQuery): AsyncGenerator<Uint8Array[]> {
    for (const held of this.#allMemtables()) {
      // Skip a memtable that has been flushed in the meantime. Its entries are found by searching its table.
      if (this.#allMemtables().includes(held)) yield* searchMemtable(held, search);
    }
    for (const live of this.#liveTables()) yield* this.#searchTable(live, search);
  }

  /** Makes the next search report the expired values in these ranges again. */
  rewind(ranges: readonly KeyRange[] = EVERYTHING): void {
    if (ranges.length === 0) return;
    for (const { memtable } of this.#allMemtables()) memtable.expiries.rewind();
    for (const { table } of this.#liveTables()) {
      const expiries = this.#tables.get(table);
      if (expiries !== undefined) for (const range of ranges) expiries.rewind(range);
    }
  }

  async *#searchTable(live: LiveTable, search: ExpiredKeyQuery): AsyncGenerator<Uint8Array[]> {
    const { placed, table } = live;
    for (const partition of this.#duePartitions(table, search.cutoffMs)) {
      // Stop if a compaction has replaced the table. The compaction's output is covered by the next search.
      if (this.#versionSet.table(table.number) === undefined) return;
      const version = this.#versionSet.pinTable(live);
      try {
        yield* this.#expiriesOf(table).search(partition, placed.holes, search);
      } finally {
        version.unpin();
      }
    }
  }

  #duePartitions(table: Table, cutoffMs: number): readonly number[] {
    const { expiring, lowExpiryMs } = table.meta;
    return expiring === 0 || lowExpiryMs > cutoffMs ? [] : this.#expiriesOf(table).duePartitions(cutoffMs);
  }

  #expiriesOf(table: Table): TableExpiryTracker {
    return this.#tables.getOrInsertComputed(table, () => new TableExpiryTracker(table, this.#blocks));
  }

  #allMemtables(): RefCountedMemtable[] {
    return [this.#memtables.active, ...this.#memtables.frozen];
  }

  #liveTables(): LiveTable[] {
    return this.#versionSet.current.runs.flatMap(({ tables }) => tables);
  }
}

function* searchMemtable(held: RefCountedMemtable, search: ExpiredKeyQuery): Generator<Uint8Array[]> {
  const { arena, expiries } = held.memtable;
  held.pin();
  try {
    // Fix the number of memtable chunks at the start, so that the search finishes even while writes keep adding chunks.
    // The next search covers the added ones.
    for (let chunk = 0, chunks = expiries.earliestMs.length; chunk < chunks; chunk += 1) {
      if ((expiries.earliestMs[chunk] as number) > search.cutoffMs) continue;
      const bytes = arena.chunks[chunk] as Uint8Array;
      const found = new ExpiredKeyCollector(search);
      for (let at = FIRST_ENTRY_OFFSET, end = arena.filledBytes(chunk); at < end; at += entryBytes(bytes, at)) {
        if (isEntryReplacedOrRolledBack(bytes, at)) continue;
        const recordAt = at + ENTRY_HEADER_BYTES + entryKeyBytes(bytes, at);
        found.visit(bytes, at + ENTRY_HEADER_BYTES, recordAt, bytes, recordAt, recordAt + entryRecordBytes(bytes, at));
      }
      expiries.earliestMs[chunk] = found.nextExpiryMs;
      yield found.keys;
    }
  } finally {
    held.unpin();
  }
}
