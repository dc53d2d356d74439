/**
 * The encoding of a slice, which is one message in the transfer of a key range between nodes. It is specified in
 * `docs/internals/protocols/table-transfer.md`.
 *
 * The sender reads the key range from several sources, newest first: all its memtables together, then each sorted run.
 * A slice carries groups of consecutive table blocks, called extents, from any of these sources. The blocks are sent as
 * they are stored, with their checksums, so the receiver also detects corruption on the sender's disk.
 */
import { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import type { KeyRange } from '../key.ts';
import { BLOCK_TRAILER_BYTES } from '../sstable/table-format.ts';
import { keyRangeOf } from '../version/key-ranges.ts';

/**
 * Maximum number of sources (the memtables and each sorted run) in a transfer. Write throttling keeps the number of
 * runs far below this.
 */
const MAX_SOURCES = 1024;

/** Consecutive data blocks of one file. */
export interface BlockExtent {
  /**
   * `seed` is the seed of the source file's block checksums. `offset` is the position of the first block in that file.
   */
  readonly seed: number;
  readonly offset: number;
  /** The key range to transfer. The extent's first and last block may also contain keys outside this range. */
  readonly range: KeyRange;
  /**
   * The stored size of each block. An empty list means that the sender has no more blocks from this source (a sorted
   * run or the memtables).
   */
  readonly sizes: readonly number[];
}

export interface BlockExtentWithData extends BlockExtent {
  readonly source: number;
  readonly bytes: Uint8Array;
}

export interface TransferSliceMessage {
  readonly sources: number;
  readonly extents: readonly BlockExtentWithData[];
}

const NO_KEY = new Uint8Array(0);

export const END_OF_TRANSFER_SOURCE_MARKER: BlockExtent = { seed: 0, offset: 0, range: { from: NO_KEY }, sizes: [] };

export function blockExtentBytes({ sizes }: Pick<BlockExtent, 'sizes'>): number {
  return sizes.reduce((sum, size) => sum + size, 0);
}

/**
 * Whether the sender stored its table blocks uncompressed, judging by the blocks in one received message. Blocks built
 * from memtables are ignored. Returns false if the message has no table blocks.
 */
export function areAllBlocksUncompressed(extents: readonly BlockExtentWithData[]): boolean {
  const ofTables = extents.filter(({ offset }) => offset > 0);
  const isStored = ({ bytes, sizes }: BlockExtentWithData): boolean => {
    let end = 0;
    return sizes.every((size) => bytes[(end += size) - BLOCK_TRAILER_BYTES] === 0);
  };
  return ofTables.length > 0 && ofTables.every(isStored);
}

export function writeTransferSliceHeader(writer: ByteWriter, sources: number): void {
  writer.end = 0;
  writer.varint(sources);
}

/** Writes the extent's header, reserves space for its blocks, and returns the offset of that space. */
export function writeBlockExtentHeader(writer: ByteWriter, source: number, extent: BlockExtent): number {
  const { offset, range, seed, sizes } = extent;
  for (const number of [source, seed, offset]) writer.varint(number);
  for (const key of [range.from, range.to ?? NO_KEY]) {
    writer.varint(key.length);
    writer.raw(key);
  }
  writer.varint(sizes.length);
  for (const size of sizes) writer.varint(size);
  return writer.grow(blockExtentBytes(extent));
}

/**
 * Decodes one message of a table transfer. Throws a `CodecError` if it is malformed. The keys and blocks in the result
 * are views of `bytes`.
 */
export function decodeTransferSlice(bytes: Uint8Array): TransferSliceMessage {
  const reader: ByteReader = new ByteReader('table transfer slice', bytes);
  const sources = reader.varint();
  reader.require(sources <= MAX_SOURCES, 'too many sources');
  const extents: BlockExtentWithData[] = [];
  while (!reader.isDone) {
    const [source, seed, offset] = [reader.varint(), reader.varint(), reader.varint()];
    reader.require(source < sources, 'a transferred range of table blocks refers to an unknown source table');
    const [from, to] = [reader.raw(reader.varint()), reader.raw(reader.varint())];
    const count = reader.varint();
    reader.need(count);
    const sizes = Array.from({ length: count }, () => reader.varint());
    const range = keyRangeOf(from, to.length === 0 ? undefined : to);
    extents.push({ source, seed, offset, range, sizes, bytes: reader.raw(blockExtentBytes({ sizes })) });
  }
  return { sources, extents };
}
