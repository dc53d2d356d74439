/**
 * A *stub* stands in for a data block with one large record when a scan does not need the value. It is a data block
 * itself, with the key and the record's header. Reading just the start of the real block would skip its checksum.
 *
 * The stub is appended to the block's separator, which stays a valid separator for releases that know no stubs:
 *
 *     separator | 6 zeros | stub | length of the stub (u16) | CRC of the stub
 *
 * The zeros keep the separator's bucket and position. The CRC is seeded like that of the block, and so with the table's
 * random nonce. It distinguishes a stub from a client's key that ends in similar bytes.
 */
import { readU16, readU32, writeU16, writeU32 } from '@torc/base/bytes';
import { crc32c } from '@torc/base/crc32c';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { siblingCount } from '@torc/base/record/encoded-record';
import { compareKeys, KEY_PREFIX_BYTES, type KeyRange } from '../key.ts';
import type { BlockSource } from './block-source.ts';
import { DataEntry, ENTRY_OVERHEAD_BYTES, writeVarint } from './data-entry.ts';
import { INDEX_ENTRY_BYTES, indexEntryAt, indexEntryEnd, readBlockHandleOffset } from './index-block.ts';
import { checksumSeedForOffset } from './table-format.ts';

/** Longer keys would make the indexes large. */
const MAX_STUB_KEY_BYTES = 1024;

const RESTART_ARRAY_BYTES = 8;
const TRAILER_BYTES = 6;

/** Whether a record is much larger than an ordinary block, and than a stub. */
export function isWorthStub(recordBytes: number, blockBytes: number): boolean {
  return recordBytes > 4 * Math.max(blockBytes, 2 * RECORD_HEADER_BYTES);
}

/** Returns `undefined` if the key is too long. */
export function encodeStub(key: Uint8Array, record: Uint8Array, recordStart: number): Uint8Array | undefined {
  if (key.length > MAX_STUB_KEY_BYTES) return undefined;
  const stub = new Uint8Array(ENTRY_OVERHEAD_BYTES + key.length + RECORD_HEADER_BYTES + RESTART_ARRAY_BYTES);
  let at = 0;
  for (const number of [0, key.length, 2 * RECORD_HEADER_BYTES]) at = writeVarint(stub, at, number);
  stub.set(key, at);
  stub.set(record.subarray(recordStart, recordStart + RECORD_HEADER_BYTES), at + key.length);
  const end = at + key.length + RECORD_HEADER_BYTES + RESTART_ARRAY_BYTES;
  writeU32(stub, end - 4, 1);
  return stub.subarray(0, end);
}

/** The caller must check that the result is still below the next key. */
export function separatorWithStub(
  separator: Uint8Array,
  stub: Uint8Array,
  seed: number,
  blockOffset: number,
): Uint8Array {
  const stubEnd = separator.length + KEY_PREFIX_BYTES + stub.length;
  const bytes = new Uint8Array(stubEnd + TRAILER_BYTES);
  bytes.set(separator);
  bytes.set(stub, stubEnd - stub.length);
  writeU16(bytes, stubEnd, stub.length);
  writeU32(bytes, stubEnd + 2, crc32c(stub, 0, stub.length, checksumSeedForOffset(seed, blockOffset)));
  return bytes;
}

/** Returns a view of the stub in an index entry, if it has one. `seed` is the table's. */
export function stubOfBlock(index: Uint8Array, count: number, block: number, seed: number): Uint8Array | undefined {
  const entry = indexEntryAt(index, count, block);
  const earliest = entry + INDEX_ENTRY_BYTES + KEY_PREFIX_BYTES;
  const end = indexEntryEnd(index, count, block) - TRAILER_BYTES;
  if (end <= earliest || end + TRAILER_BYTES > index.length) return undefined;
  const start = end - readU16(index, end);
  if (start < earliest || end - start <= RECORD_HEADER_BYTES) return undefined;
  if (readU32(index, end - RESTART_ARRAY_BYTES) !== 0 || readU32(index, end - 4) !== 1) return undefined;
  const crc = crc32c(index, start, end, checksumSeedForOffset(seed, readBlockHandleOffset(index, entry)));
  return crc === readU32(index, end + 2) ? index.subarray(start, end) : undefined;
}

/** Whether the record has no siblings. Only then does its header show whether the key is deleted or expired. */
export function isStubEnoughForListing(stub: Uint8Array): boolean {
  return siblingCount(stub, stub.length - RESTART_ARRAY_BYTES - RECORD_HEADER_BYTES) === 1;
}

/**
 * Returns a source whose cursors return only the header of a large record outside the ranges. A scan stops at the
 * record after a range, so scans of many empty ranges would otherwise read the same large block each time.
 */
export function withStubsOutside(ranges: readonly KeyRange[], blocks: BlockSource): BlockSource {
  const isOutside = (key: Uint8Array): boolean =>
    ranges.every(({ from, to }) => compareKeys(key, from) < 0 || (to !== undefined && compareKeys(key, to) >= 0));
  return {
    peek: (owner, handle) => blocks.peek(owner, handle),
    acceptsStub: (stub) => blocks.acceptsStub?.(stub) === true || isOutside(keyOfStub(stub)),
  };
}

function keyOfStub(stub: Uint8Array): Uint8Array {
  const entry = new DataEntry();
  entry.read(stub, 0, stub.length);
  return stub.subarray(entry.suffixStart, entry.suffixEnd);
}
