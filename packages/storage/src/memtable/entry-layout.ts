/**
 * The memory layout of a memtable entry. Entries are aligned to 8 bytes.
 *
 *     u32  address (ref) of the older entry that this one replaced, 0 for none
 *     u32  low 32 bits of the number of the log batch that last wrote this entry
 *     u32  length of the engine key (24 bits) | capacity << 24 | dead << 31
 *     u32  length of the record
 *     engine key, record
 *
 * A nonzero `capacity` is the space reserved for the record, in units of `RECORD_CAPACITY_UNIT_BYTES`. It lets patches
 * change the record's length in place.
 *
 * Both the memtable and the flush job depend on this layout. The flush job scans the memtable's memory directly, in a
 * worker thread.
 */
import { readU32 } from '@torc/base/bytes';
import { roundUpToEntryAlignment } from './arena.ts';

export const ENTRY_HEADER_BYTES = 16;
export const KEY_LENGTH_MASK = 0x00ffffff;

export const RECORD_CAPACITY_UNIT_BYTES = 64;
const CAPACITY_MASK = 0x7f;

/** Flag in the top byte of the key length: the entry was replaced or rolled back. */
export const REPLACED_OR_ROLLED_BACK_FLAG = 0x80;

export function entryKeyBytes(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 8) & KEY_LENGTH_MASK;
}

export function entryRecordBytes(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 12);
}

export function entryBytes(bytes: Uint8Array, at: number): number {
  const recordBytes = entryCapacityBytes(bytes, at) || entryRecordBytes(bytes, at);
  return roundUpToEntryAlignment(ENTRY_HEADER_BYTES + entryKeyBytes(bytes, at) + recordBytes);
}

/** Returns the space reserved for the record, or 0 if it has no spare capacity. */
export function entryCapacityBytes(bytes: Uint8Array, at: number): number {
  return ((bytes[at + 11] as number) & CAPACITY_MASK) * RECORD_CAPACITY_UNIT_BYTES;
}

/**
 * Whether the entry at `at` has the given key. The keys are compared four bytes at a time, which requires a length of
 * at least four. Every stored key is long enough, because it starts with a 6-byte prefix.
 */
export function entryHasKey(words: DataView, at: number, key: DataView, keyStart: number, keyBytes: number): boolean {
  if ((words.getInt32(at + 8, true) & KEY_LENGTH_MASK) !== keyBytes) return false;
  const start = at + ENTRY_HEADER_BYTES;
  const last = keyBytes - 4;
  let differs = words.getInt32(start + last, true) ^ key.getInt32(keyStart + last, true);
  for (let i = 0; i < last; i += 4) differs |= words.getInt32(start + i, true) ^ key.getInt32(keyStart + i, true);
  return differs === 0;
}

export function isEntryReplacedOrRolledBack(bytes: Uint8Array, at: number): boolean {
  return ((bytes[at + 11] as number) & REPLACED_OR_ROLLED_BACK_FLAG) !== 0;
}
