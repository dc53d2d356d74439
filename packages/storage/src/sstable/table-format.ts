/**
 * The fixed parts of a table file: header, footer and block trailer. They are specified in
 * `docs/internals/formats/table.md`.
 *
 * Invariants:
 * 1. The header's checksum covers the table number and a random nonce. Every other checksum is seeded with the header's
 *    checksum and with the file offset of the checked data. A block from another file or another offset therefore fails
 *    its check.
 * 2. Every byte of the file is covered by a checksum.
 */
import { readU16, readU32, readU53, writeU16, writeU32, writeU53 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import type { BlockHandle } from './block-source.ts';

export const TABLE_HEADER_BYTES = 64;
export const TABLE_FOOTER_BYTES = 64;
export const BLOCK_TRAILER_BYTES = 12;
export const TABLE_FORMAT_VERSION = 1;
export const MAX_TABLE_NUMBER = 0xffffffff;

/** 'TORCTBL1', as two little-endian words. */
const MAGIC_LOW = 0x43524f54;
const MAGIC_HIGH = 0x314c4254;

export const BLOCK_TYPE_DATA = 1;
export const BLOCK_TYPE_FILTER = 2;
export const BLOCK_TYPE_INDEX = 3;
export const BLOCK_TYPE_TOP_INDEX = 4;
export const BLOCK_TYPE_PROPERTIES = 5;

export interface TableFileId {
  readonly number: number;
  readonly nonceLow: number;
  readonly nonceHigh: number;
}

/** Writes the header to the start of `into` and returns the file's checksum seed. */
export function encodeTableHeader(id: TableFileId, into: Uint8Array): number {
  into.fill(0, 0, TABLE_HEADER_BYTES);
  writeU32(into, 0, MAGIC_LOW);
  writeU32(into, 4, MAGIC_HIGH);
  writeU32(into, 8, TABLE_FORMAT_VERSION);
  writeU32(into, 12, id.number);
  writeU32(into, 16, id.nonceLow);
  writeU32(into, 20, id.nonceHigh);
  const seed = crc32c(into, 0, TABLE_HEADER_BYTES - 4);
  writeU32(into, TABLE_HEADER_BYTES - 4, seed);
  return seed;
}

/** Returns the table number and checksum seed, or an error description if the header is invalid. */
export function decodeTableHeader(bytes: Uint8Array): { readonly number: number; readonly seed: number } | string {
  const seed = readU32(bytes, TABLE_HEADER_BYTES - 4);
  if (readU32(bytes, 0) !== MAGIC_LOW || readU32(bytes, 4) !== MAGIC_HIGH)
    return 'the magic bytes are wrong: the file is damaged or is not a Torc table';
  if (crc32c(bytes, 0, TABLE_HEADER_BYTES - 4) !== seed) return 'the checksum of the file header is wrong';
  const version = readU32(bytes, 8);
  if (version !== TABLE_FORMAT_VERSION) return `format version ${version} is not supported by this release`;
  return { number: readU32(bytes, 12), seed };
}

export interface TableFooter {
  readonly topIndex: BlockHandle;
  readonly properties: BlockHandle;
  readonly fileBytes: number;
}

/** Encodes the footer into `into` at `at`. In the file, it must end at `footer.fileBytes`. */
export function encodeTableFooter(footer: TableFooter, seed: number, into: Uint8Array, at: number): void {
  into.fill(0, at, at + TABLE_FOOTER_BYTES);
  writeU53(into, at, footer.topIndex.offset);
  writeU53(into, at + 8, footer.properties.offset);
  writeU32(into, at + 16, footer.topIndex.storedBytes);
  writeU32(into, at + 20, footer.properties.storedBytes);
  writeU53(into, at + 24, footer.fileBytes);
  writeU32(into, at + 32, TABLE_FORMAT_VERSION);
  writeU32(into, at + 52, MAGIC_LOW);
  writeU32(into, at + 56, MAGIC_HIGH);
  const placed = checksumSeedForOffset(seed, footer.fileBytes - TABLE_FOOTER_BYTES);
  writeU32(into, at + 60, crc32c(into, at, at + 60, placed));
}

/** Decodes the footer from the last bytes of a file. Returns an error description if it is invalid. */
export function decodeTableFooter(bytes: Uint8Array, seed: number, fileBytes: number): TableFooter | string {
  if (readU32(bytes, 52) !== MAGIC_LOW || readU32(bytes, 56) !== MAGIC_HIGH) return 'the footer is missing';
  const placed = checksumSeedForOffset(seed, fileBytes - TABLE_FOOTER_BYTES);
  if (crc32c(bytes, 0, 60, placed) !== readU32(bytes, 60)) return 'the checksum of the footer is wrong';
  const version = readU32(bytes, 32);
  if (version !== TABLE_FORMAT_VERSION)
    return `format version ${version} of the footer is not supported by this release`;
  if (readU53(bytes, 24) !== fileBytes) return 'the file size does not match the footer';
  return {
    topIndex: { offset: readU53(bytes, 0), storedBytes: readU32(bytes, 16) },
    properties: { offset: readU53(bytes, 8), storedBytes: readU32(bytes, 20) },
    fileBytes,
  };
}

export interface BlockTrailer {
  readonly codec: number;
  readonly type: number;
  readonly rawBytes: number;
}

/**
 * Completes a block by appending its trailer after the payload, which is in `[start, payloadEnd)`. `placed` is the seed
 * for the trailer's checksum, which `checksumSeedForOffset` derives from the block's file offset.
 */
export function writeBlockTrailer(
  bytes: Uint8Array,
  start: number,
  payloadEnd: number,
  trailer: BlockTrailer,
  placed: number,
): void {
  bytes[payloadEnd] = trailer.codec;
  bytes[payloadEnd + 1] = trailer.type;
  writeU16(bytes, payloadEnd + 2, 0);
  writeU32(bytes, payloadEnd + 4, trailer.rawBytes);
  writeU32(bytes, payloadEnd + 8, crc32c(bytes, start, payloadEnd + 8, placed));
}

/**
 * Verifies the block in `[start, end)`, and returns its trailer or an error description. `placed` is the checksum seed
 * for the block's file offset, from `checksumSeedForOffset`.
 */
export function decodeTrailer(bytes: Uint8Array, start: number, end: number, placed: number): BlockTrailer | string {
  const at = end - BLOCK_TRAILER_BYTES;
  if (crc32c(bytes, start, end - 4, placed) !== readU32(bytes, end - 4)) return 'the checksum of a block is wrong';
  const type = bytes[at + 1] as number;
  if (type < BLOCK_TYPE_DATA || type > BLOCK_TYPE_PROPERTIES) return `a block has the unknown type ${type}`;
  if (readU16(bytes, at + 2) !== 0) return 'the reserved bytes of a block are not zero';
  return { codec: bytes[at] as number, type, rawBytes: readU32(bytes, at + 4) };
}

const OFFSET = new Uint8Array(8);

/** Derives the checksum seed for a file offset from the file's seed. */
export function checksumSeedForOffset(seed: number, offset: number): number {
  writeU53(OFFSET, 0, offset);
  return crc32c(OFFSET, 0, 8, seed);
}
