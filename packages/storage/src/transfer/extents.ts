/**
 * Lists the extents (sequences of consecutive blocks) that cover a key range in one sorted run of tables or in one
 * memtable. It reads no data blocks from disk.
 */
import { copyBytes, dataViewOf } from '@torc/base/bytes';
import type { Compressor } from '@torc/base/ports/compressor';
import { CURSOR_AT_ENTRY, type Cursor } from '../cursor.ts';
import type { KeyRange } from '../key.ts';
import { DataBlockBuilder } from '../sstable/data-block.ts';
import { MAX_KEY_BYTES } from '../sstable/limits.ts';
import { dataBlocksOverlappingRange } from '../sstable/table-blocks.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TRAILER_BYTES,
  checksumSeedForOffset,
  writeBlockTrailer,
} from '../sstable/table-format.ts';
import type { Table } from '../sstable/table.ts';
import { overlapsKeyInterval, subtractRanges } from '../version/key-ranges.ts';
import type { SortedRun } from '../version/version.ts';
import type { BlockExtent } from '../jobs/transfer-slice.ts';

export interface OutgoingBlockExtent extends BlockExtent {
  /** A lower bound for the extent's keys. */
  readonly lowest: Uint8Array;
  /** Where the extent's blocks are: the table to read them from, or their bytes if they were built from a memtable. */
  readonly from: Table | Uint8Array;
}

/**
 * Yields the extents (sequences of consecutive data blocks) of a sorted run, in key order. An extent is ended once its
 * size has reached `maxBytes`, so its last block may take it over that size. Throws if a table's index is unreadable.
 */
export function* blockExtentsOfSortedRun(
  run: SortedRun,
  within: KeyRange,
  compressor: Compressor,
  maxBytes: number,
): Generator<OutgoingBlockExtent, void> {
  for (const { placed, table } of run.tables) {
    const { firstKey, lastKey } = placed.meta;
    if (!overlapsKeyInterval(within, firstKey, lastKey)) continue;
    for (const range of subtractRanges(placed.holes, within)) {
      if (overlapsKeyInterval(range, firstKey, lastKey)) yield* extentsOfTable(table, range, compressor, maxBytes);
    }
  }
}

function* extentsOfTable(
  table: Table,
  range: KeyRange,
  compressor: Compressor,
  maxBytes: number,
): Generator<OutgoingBlockExtent, void> {
  let open: (OutgoingBlockExtent & { readonly sizes: number[] }) | undefined;
  let end = 0;
  for (const { offset, storedBytes, range: keys } of dataBlocksOverlappingRange(table, range, compressor)) {
    // An extent is a contiguous sequence of data blocks. Start a new one if this one is full, or if the next data block
    // is not adjacent because a filter block and an index block lie in between.
    if (open !== undefined && (offset !== end || end - open.offset >= maxBytes)) {
      yield open;
      open = undefined;
    }
    open ??= { seed: table.seed, offset, range, sizes: [], lowest: keys.from, from: table };
    open.sizes.push(storedBytes);
    end = offset + storedBytes;
  }
  if (open !== undefined) yield open;
}

/** Packs the entries of a memtable cursor, which must be limited to the range, into extents of one block each. */
export function* blockExtentsOfMemtables(
  cursor: Cursor,
  range: KeyRange,
  maxBytes: number,
): Generator<OutgoingBlockExtent, void> {
  let code = cursor.seek(range.from, 0, range.from.length);
  if (code !== CURSOR_AT_ENTRY) return;
  const builder = new DataBlockBuilder();
  const key = new Uint8Array(MAX_KEY_BYTES);
  const keyWords = dataViewOf(key);
  while (code === CURSOR_AT_ENTRY) {
    const lowest = cursor.keyBytes.slice(cursor.keyStart, cursor.keyEnd);
    for (; code === CURSOR_AT_ENTRY && (builder.entries === 0 || builder.rawBytes < maxBytes); code = cursor.next()) {
      const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = cursor;
      copyBytes(keyBytes, keyStart, keyEnd, key, 0);
      builder.key(keyWords, keyEnd - keyStart, 0, recordEnd - recordStart);
      builder.record(dataViewOf(recordBytes), recordStart, recordEnd);
    }
    const block = sealed(builder.finish());
    builder.clear();
    yield { seed: 0, offset: 0, range, sizes: [block.length], lowest, from: block };
  }
}

function sealed(payload: Uint8Array): Uint8Array {
  const block = new Uint8Array(payload.length + BLOCK_TRAILER_BYTES);
  block.set(payload);
  writeBlockTrailer(
    block,
    0,
    payload.length,
    { codec: 0, type: BLOCK_TYPE_DATA, rawBytes: payload.length },
    checksumSeedForOffset(0, 0),
  );
  return block;
}
