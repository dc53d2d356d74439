/**
 * Log entries, which make up the payload of a log frame. Each has an 8-byte header, an engine key and a record.
 *
 *     u32  key length (24 bits) | kind << 24 | change << 28
 *     u32  record length
 *     key, record
 *
 * An entry of kind `whole` replaces the record of its key. Its `change` field is its effect on the database's count of
 * live keys. An entry of kind `state` sets one of the engine's state variables: the key is the variable's one-byte
 * name, and the record is a u64. An entry of kind `patch` holds a patch (`base/record/patch.ts`) in place of a record.
 * Its base is the result of the key's previous entry, which lies in a segment of the same memtable. An entry of kind
 * `copy` is like a whole one, but takes its value from another record (`../copy-entry.ts`).
 */
import { readU32, readU53, writeU32, writeU53, copyBetweenDataViews } from '@torc/base/bytes';
import { RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { KEY_PREFIX_BYTES } from '../key.ts';

export const ENTRY_HEADER_BYTES = 8;
export const ENTRY_TYPE_FULL_RECORD = 1;
export const ENTRY_TYPE_RECORD_PATCH = 2;
export const ENTRY_TYPE_STATE_VARIABLE = 3;
export const ENTRY_TYPE_COPY = 4;

/**
 * An entry's kind and its `change` field (its effect on the value count) share one byte. The kind is in the low four
 * bits.
 */
const KIND_MASK = 0x0f;
const CHANGE_SHIFT = 4;

/**
 * Values of a log entry's `change` field, which records the entry's effect on the count of live keys.
 * `KEY_COUNT_INCREMENT` raises the count by one, `KEY_COUNT_DECREMENT` lowers it by one, and `KEY_COUNT_UNCHANGED`
 * leaves it unchanged.
 */
export const KEY_COUNT_INCREMENT = 1;
export const KEY_COUNT_DECREMENT = 2;
export const KEY_COUNT_UNCHANGED = 0;

/** Offsets within a copy. */
export const SOURCE_STAMP_AT = 4;
export const SOURCE_KEY_AT = 12;

const STATE_ENTRY_BYTES = ENTRY_HEADER_BYTES + 9;

/** Returns the first 32-bit word of a log entry's header, which packs the key length, `kind` and `change`. */
export function packEntryHeaderFirstWord(kind: number, change: number, keyBytes: number): number {
  return keyBytes | (kind << 24) | (change << 28);
}

export function writeEntryHeader(
  into: Uint8Array,
  at: number,
  kind: number,
  change: number,
  keyBytes: number,
  recordBytes: number,
): void {
  writeU32(into, at, packEntryHeaderFirstWord(kind, change, keyBytes));
  writeU32(into, at + 4, recordBytes);
}

/**
 * Encodes a log entry that sets one of the engine's state variables. `name` is the variable's id, from 0 to 255, and
 * `value` is a safe integer.
 */
export function encodeStateEntry(name: number, value: number): Uint8Array {
  const bytes = new Uint8Array(STATE_ENTRY_BYTES);
  writeEntryHeader(bytes, 0, ENTRY_TYPE_STATE_VARIABLE, KEY_COUNT_UNCHANGED, 1, 8);
  bytes[ENTRY_HEADER_BYTES] = name;
  writeU53(bytes, ENTRY_HEADER_BYTES + 1, value);
  return bytes;
}

/** Receives entries in order. The byte ranges are valid only during the call. */
export interface EntrySink {
  /** Called before the entries of each batch. */
  batch?(batch: number): void;
  record(change: number, bytes: Uint8Array, keyStart: number, recordStart: number, recordEnd: number): void;
  patch(bytes: Uint8Array, keyStart: number, patchStart: number, patchEnd: number): void;
  copy(change: number, bytes: Uint8Array, keyStart: number, copyStart: number, copyEnd: number): void;
  state(name: number, value: number): void;
}

/**
 * Passes every entry of a log frame's payload to `sink`. Returns `false` if the payload is malformed, and the caller
 * then reports damage. The frame's checksum has already been verified, so a malformed payload must have been written
 * incorrectly.
 */
export function readEntries(bytes: Uint8Array, start: number, end: number, count: number, sink: EntrySink): boolean {
  let at = start;
  for (let i = 0; i < count; i += 1) {
    if (end - at < ENTRY_HEADER_BYTES) return false;
    const head = readU32(bytes, at);
    const kind = (head >>> 24) & KIND_MASK;
    const change = head >>> (24 + CHANGE_SHIFT);
    if (change > KEY_COUNT_DECREMENT) return false;
    const keyStart = at + ENTRY_HEADER_BYTES;
    const recordStart = keyStart + (head & 0xffffff);
    const recordEnd = recordStart + readU32(bytes, at + 4);
    if (recordEnd > end) return false;
    if (kind === ENTRY_TYPE_STATE_VARIABLE) {
      if (recordStart - keyStart !== 1 || recordEnd - recordStart !== 8) return false;
      sink.state(bytes[keyStart] as number, readU53(bytes, recordStart));
    } else if (kind === ENTRY_TYPE_FULL_RECORD) {
      sink.record(change, bytes, keyStart, recordStart, recordEnd);
    } else if (kind === ENTRY_TYPE_RECORD_PATCH && change === KEY_COUNT_UNCHANGED && recordEnd > recordStart) {
      sink.patch(bytes, keyStart, recordStart, recordEnd);
    } else if (kind === ENTRY_TYPE_COPY && isWellFormedCopy(bytes, recordStart, recordEnd)) {
      sink.copy(change, bytes, keyStart, recordStart, recordEnd);
    } else {
      return false;
    }
    at = recordEnd;
  }
  return at === end;
}

function isWellFormedCopy(bytes: Uint8Array, start: number, end: number): boolean {
  const keyBytes = end - start < SOURCE_KEY_AT ? 0 : readU32(bytes, start);
  return keyBytes >= KEY_PREFIX_BYTES && start + SOURCE_KEY_AT + keyBytes + RECORD_HEADER_BYTES <= end;
}

type KeyRoom = { readonly words: DataView; readonly roomBytes: number };

/**
 * Copies the header and key, but not the record, of each log entry in `[start, end)` to `into`, starting at offset
 * `at`. Entries that do not fit are skipped. Returns the end offset that the copy would have if all entries fitted.
 */
export function copyEntryHeadersAndKeys(
  entries: DataView,
  start: number,
  end: number,
  into: KeyRoom,
  at: number,
): number {
  let to = at;
  for (let from = start; from < end;) {
    const length = ENTRY_HEADER_BYTES + (entries.getUint32(from, true) & 0xffffff);
    if (to + length <= into.roomBytes) {
      copyBetweenDataViews(entries, from, from + length, into.words, to);
      into.words.setUint32(to + 4, 0);
    }
    to += length;
    from += length + entries.getUint32(from + 4, true);
  }
  return to;
}
