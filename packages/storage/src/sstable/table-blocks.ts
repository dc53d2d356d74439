/**
 * Enumerates the blocks of an open SSTable in file order, each with the range of keys that it may hold. The background
 * integrity check (scrub) verifies the listed blocks. If one is corrupt, its key range is marked as damaged.
 *
 * The table's top-level index is assumed to be intact, because it was verified when the table was opened. A
 * second-level index may be damaged, and its data blocks then cannot be listed. Only the index block itself is listed,
 * with the key range of all those data blocks.
 */
import { sameBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import { type KeyRange, compareKeys } from '../key.ts';
import { readBlockSync, type TypedBlockHandle } from './block-io.ts';
import {
  INDEX_ENTRY_BYTES,
  indexEntryCount,
  indexEntryAt,
  isValidIndex,
  readBlockHandle,
  TOP_INDEX_PARTITION_HANDLE_OFFSET,
} from './index-block.ts';
import { partitionSeparator, partitionStart, successorKey, indexSeparatorKeyAt } from './separators.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TYPE_FILTER,
  BLOCK_TYPE_INDEX,
  BLOCK_TYPE_PROPERTIES,
  BLOCK_TYPE_TOP_INDEX,
  decodeTableFooter,
  TABLE_FOOTER_BYTES,
  TABLE_HEADER_BYTES,
} from './table-format.ts';
import type { Table } from './table.ts';

export interface TableBlock {
  readonly offset: number;
  readonly storedBytes: number;
  readonly type: number;
  /** The block's index partition, or -1 for the top index and the properties. */
  readonly partition: number;
  /**
   * The range of keys that depend on this block. For a data block, these are the keys that it may hold. For any other
   * block, they are the keys that cannot be looked up without it.
   */
  readonly range: KeyRange;
  /** Set on an index block that is damaged or unreadable. Its data blocks are then omitted. */
  readonly damage?: DamageError | DiskError;
}

/** Lists all blocks, reading only the indexes and the footer. Throws a `DamageError` if the footer is invalid. */
export function* listTableBlocks(table: Table, compressor: Compressor): Generator<TableBlock, void, undefined> {
  for (let i = 0; i < table.partitions; i += 1) yield* partitionBlocks(partitionAt(table, i), table, compressor);
  const bytes = new Uint8Array(TABLE_FOOTER_BYTES);
  const footerAt = table.meta.fileBytes - TABLE_FOOTER_BYTES;
  const read = table.file.readNow(bytes, 0, bytes.length, footerAt);
  const footer =
    read < bytes.length ? 'the footer is truncated' : decodeTableFooter(bytes, table.seed, table.meta.fileBytes);
  if (typeof footer === 'string') throw new DamageError(table.path, footerAt, footer);
  const range = keyRangeOfTable(table);
  yield { ...footer.topIndex, type: BLOCK_TYPE_TOP_INDEX, partition: -1, range };
  yield { ...footer.properties, type: BLOCK_TYPE_PROPERTIES, partition: -1, range };
}

/** Lists the data blocks that overlap a key range. Throws if one of their indexes cannot be read. */
export function* dataBlocksOverlappingRange(
  table: Table,
  { from, to }: KeyRange,
  compressor: Compressor,
): Generator<TableBlock> {
  const isBeyond = ({ range }: Partition | TableBlock): boolean => to !== undefined && compareKeys(range.from, to) >= 0;
  for (let i = table.partitionOf(from, 0, from.length); i < table.partitions; i += 1) {
    const partition = partitionAt(table, i);
    if (isBeyond(partition)) return;
    for (const block of listedBlocks(partition, table, compressor)) {
      if (isBeyond(block)) return;
      if (compareKeys(block.range.to as Uint8Array, from) > 0) yield block;
    }
  }
}

/**
 * Returns the key range of the block at `offset`, or `undefined` if no block starts there. The header, footer, top
 * index and properties cover the whole table.
 */
export function keyRangeOfBlock(table: Table, offset: number, compressor: Compressor): KeyRange | undefined {
  if (offset < TABLE_HEADER_BYTES) return keyRangeOfTable(table);
  for (let i = 0; i < table.partitions; i += 1) {
    const partition = partitionAt(table, i);
    if (offset >= partition.index.offset + partition.index.storedBytes) continue;
    if (offset === partition.index.offset || offset === partition.filter.offset) return partition.range;
    for (const block of partitionBlocks(partition, table, compressor)) {
      // If the partition's index is damaged, the block could hold any key of the partition.
      if (block.damage !== undefined || block.offset === offset) return block.range;
    }
    return undefined;
  }
  return keyRangeOfTable(table);
}

/**
 * Returns a function that finds the data block which contains a file offset, or else the nearest one before it. The
 * offsets must ascend, so that each index is read only once.
 */
export function dataBlockFinder(table: Table, compressor: Compressor): (offset: number) => TypedBlockHandle {
  let partition = partitionAt(table, 0);
  let index: Uint8Array | undefined;
  let block = 0;
  return (offset) => {
    while (offset >= partition.index.offset + partition.index.storedBytes && partition.number + 1 < table.partitions)
      [partition, index, block] = [partitionAt(table, partition.number + 1), undefined, 0];
    index ??= readIndex(partition, table, compressor);
    for (const count = indexEntryCount(index); ; block += 1) {
      const handle = readBlockHandle(index, indexEntryAt(index, count, block), BLOCK_TYPE_DATA);
      requireListed(table, partition.index, handle);
      if (offset < handle.offset + handle.storedBytes || block === count - 1) return handle;
    }
  };
}

/** Returns the range from the table's first key to its last, inclusive. */
export function keyRangeOfTable({ meta }: Pick<Table, 'meta'>): KeyRange {
  return { from: meta.firstKey, to: successorKey(meta.lastKey) };
}

interface Partition {
  readonly number: number;
  readonly filter: TypedBlockHandle;
  readonly index: TypedBlockHandle;
  readonly separator: Uint8Array;
  readonly range: KeyRange;
}

function partitionAt(table: Table, i: number): Partition {
  const { topIndex, partitions } = table;
  const at = indexEntryAt(topIndex, partitions, i);
  const separator = partitionSeparator(table, i);
  return {
    number: i,
    filter: readBlockHandle(topIndex, at, BLOCK_TYPE_FILTER),
    index: readBlockHandle(topIndex, at + TOP_INDEX_PARTITION_HANDLE_OFFSET, BLOCK_TYPE_INDEX),
    separator,
    range: { from: partitionStart(table, i), to: successorKey(separator) },
  };
}

function* partitionBlocks(partition: Partition, table: Table, compressor: Compressor): Generator<TableBlock> {
  const { number, filter, index, range } = partition;
  const blocks = dataBlocks(partition, table, compressor);
  const isListed = Array.isArray(blocks);
  if (isListed) yield* blocks;
  if (filter.storedBytes !== 0) yield { ...filter, type: BLOCK_TYPE_FILTER, partition: number, range };
  yield { ...index, type: BLOCK_TYPE_INDEX, partition: number, range, ...(isListed ? {} : { damage: blocks }) };
}

/** Returns a partition's data blocks, or the error from reading its index. */
function dataBlocks(
  partition: Partition,
  table: Table,
  compressor: Compressor,
): TableBlock[] | DamageError | DiskError {
  try {
    return [...listedBlocks(partition, table, compressor)];
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return error;
  }
}

/** Yields a partition's data blocks lazily, so that a paused scan holds only the index and no object per block. */
function* listedBlocks(partition: Partition, table: Table, compressor: Compressor): Generator<TableBlock> {
  const { index, range, number } = partition;
  const bytes = readIndex(partition, table, compressor);
  const count = indexEntryCount(bytes);
  let { from } = range;
  for (let i = 0; i < count; i += 1) {
    const to = successorKey(indexSeparatorKeyAt(bytes, count, i, INDEX_ENTRY_BYTES));
    const handle = readBlockHandle(bytes, indexEntryAt(bytes, count, i), BLOCK_TYPE_DATA);
    requireListed(table, index, handle);
    if (compareKeys(from, to) >= 0)
      throw damaged(table, index, 'an index block has keys below the start of its key range');
    const { offset, storedBytes } = handle;
    yield { offset, storedBytes, type: BLOCK_TYPE_DATA, partition: number, range: { from, to } };
    from = to;
  }
}

/** Reads and verifies a partition's index. A valid index lists at least one block. */
function readIndex({ index, separator }: Partition, table: Table, compressor: Compressor): Uint8Array {
  table.requireInside(index);
  const bytes = readBlockSync(table.file, table, index, compressor);
  if (!isValidIndex(bytes, INDEX_ENTRY_BYTES)) throw damaged(table, index, 'malformed index block');
  const count = indexEntryCount(bytes);
  const last = indexSeparatorKeyAt(bytes, count, count - 1, INDEX_ENTRY_BYTES);
  if (!sameBytes(last, separator)) {
    throw damaged(table, index, 'an index block does not match the top-level index of the table');
  }
  return bytes;
}

/** Checks that a data block precedes its index and is inside the file. */
function requireListed(table: Table, index: TypedBlockHandle, handle: TypedBlockHandle): void {
  if (handle.offset + handle.storedBytes > index.offset)
    throw damaged(table, index, 'an index block points past its own offset: data blocks must precede their index');
  table.requireInside(handle);
}

function damaged(table: Table, { offset }: TypedBlockHandle, detail: string): DamageError {
  return new DamageError(table.path, offset, detail);
}
