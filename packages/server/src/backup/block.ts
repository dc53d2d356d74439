/**
 * The unit of compression in a backup. Nodes send entries as blocks, and a full backup stores these as they arrive, so
 * the data is compressed only once, and before it crosses the network.
 *
 * The native LZ4 library is not used. It allocates memory for every result, which costs about as much as it saves.
 */
import { compressLz4Block, decompressLz4Block } from '@torc/storage/compression/lz4-block';

/** Far below the size limit of a string in a reply, which a single entry may exceed. */
const MAX_RAW_BYTES: number = 1024 * 1024;

export type CompressedBlock = [rawBytes: number, compressed: Uint8Array];

/** If `room` is given and large enough, the first block is a view of it. */
export function packBlocks(raw: Uint8Array, room?: Uint8Array): CompressedBlock[] {
  const blocks: CompressedBlock[] = [];
  for (let at = 0; at < raw.length; at += MAX_RAW_BYTES) {
    const piece = raw.subarray(at, at + MAX_RAW_BYTES);
    blocks.push([piece.length, compressLz4Block(piece, at === 0 ? room : undefined)]);
  }
  return blocks;
}

/** Throws a `CompressorError`. */
export function unpackBlocks(blocks: readonly CompressedBlock[]): Uint8Array {
  const raw = new Uint8Array(totalUncompressedBytes(blocks));
  let at = 0;
  for (const [rawBytes, compressed] of blocks) {
    decompressLz4Block(compressed, rawBytes, raw.subarray(at));
    at += rawBytes;
  }
  return raw;
}

export function totalUncompressedBytes(blocks: readonly CompressedBlock[]): number {
  return blocks.reduce((sum, [rawBytes]) => sum + rawBytes, 0);
}
