/**
 * Encodes lists of changes to records. A list is a sequence of entries in the commit log's format
 * (`storage/commit-log/entry.ts`), with two extensions:
 *
 * 1. An entry may have a key but no record, which means that the key is absent. A plain list of keys is encoded as a
 *    list of such entries.
 * 2. An entry may describe a key range. It then holds the range's upper bound in place of a record. It declares that
 *    the range contains no records other than those listed after it.
 */
import { readU32 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { ByteWriter } from '@torc/base/byte-writer';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_TYPE_RECORD_PATCH,
  ENTRY_TYPE_FULL_RECORD,
  KEY_COUNT_UNCHANGED,
  writeEntryHeader,
} from '@torc/storage/commit-log/entry';
import type { KeyRange } from '@torc/storage/key';

/**
 * The type code of a list entry that describes a key range. Change lists share the commit log's entry format, but the
 * log itself never uses this code.
 */
const RANGE = 15;

const HEADER = new Uint8Array(ENTRY_HEADER_BYTES);

export class ChangeListReader {
  readonly bytes: Uint8Array;
  /** The offsets of the engine key, including its prefix. */
  keyStart = 0;
  keyEnd = 0;
  /**
   * The end offset of the current entry. The bytes from `keyEnd` to here are the record or, in a range entry, the
   * range's upper bound.
   */
  end = 0;
  isRange = false;
  /** Whether the entry has a patch in place of a record. Only the log entries of a command can. */
  isPatch = false;
  /**
   * The entry's effect on the count of stored values: -1, 0 or 1. It is known only for entries that come from a commit
   * log.
   */
  change = 0;

  constructor(bytes: Uint8Array) {
    this.bytes = bytes;
  }

  get isAbsent(): boolean {
    return !this.isRange && this.end === this.keyEnd;
  }

  next(): boolean {
    const { bytes, end: at } = this;
    if (at === bytes.length) return false;
    if (at + ENTRY_HEADER_BYTES > bytes.length) throw new CodecError('truncated entry in a list of changes');
    const head = readU32(bytes, at);
    const kind = (head >>> 24) & 0x0f;
    this.isRange = kind === RANGE;
    this.isPatch = kind === ENTRY_TYPE_RECORD_PATCH;
    this.change = head >>> 28;
    this.keyStart = at + ENTRY_HEADER_BYTES;
    this.keyEnd = this.keyStart + (head & 0xffffff);
    this.end = this.keyEnd + readU32(bytes, at + 4);
    if (this.end > bytes.length) throw new CodecError('truncated entry in a list of changes');
    return true;
  }
}

export class ChangeListWriter {
  readonly #writer: ByteWriter;

  constructor(roomBytes?: number) {
    this.#writer = new ByteWriter(roomBytes);
  }

  get sizeBytes(): number {
    return this.#writer.end;
  }

  get written(): Uint8Array {
    return this.#writer.written;
  }

  /** Appends an entry with a key and its record. `key` includes the storage engine's key prefix. */
  record(key: Uint8Array, record: Uint8Array): void {
    this.#entry(ENTRY_TYPE_FULL_RECORD, key, record);
  }

  absent(key: Uint8Array): void {
    this.#entry(ENTRY_TYPE_FULL_RECORD, key, NO_BYTES);
  }

  range(from: Uint8Array, to: Uint8Array): void {
    this.#entry(RANGE, from, to);
  }

  list(changes: Uint8Array): void {
    this.#writer.raw(changes);
  }

  #entry(kind: number, key: Uint8Array, rest: Uint8Array): void {
    writeEntryHeader(HEADER, 0, kind, KEY_COUNT_UNCHANGED, key.length, rest.length);
    this.#writer.raw(HEADER);
    this.#writer.raw(key);
    this.#writer.raw(rest);
  }
}

const NO_BYTES = new Uint8Array(0);

export function encodeKeyList(keys: readonly Uint8Array[]): Uint8Array {
  if (keys.length === 0) return NO_BYTES;
  const writer = new ChangeListWriter();
  for (const key of keys) writer.absent(key);
  return writer.written;
}

/** Converts a key's bytes to a string, so that it can be used in a `Map` or `Set`. */
export function keyBytesToString(bytes: Uint8Array, start: number, end: number): string {
  let text = '';
  for (let at = start; at < end; at += 1) text += String.fromCharCode(bytes[at] as number);
  return text;
}

export function decodeKeyRanges(list: Uint8Array): KeyRange[] {
  const ranges: KeyRange[] = [];
  for (const reader = new ChangeListReader(list); reader.next();) {
    const { keyStart, keyEnd, end, isRange } = reader;
    if (isRange) ranges.push({ from: list.subarray(keyStart, keyEnd), to: list.subarray(keyEnd, end) });
  }
  return ranges;
}

/** The distinct keys of several lists. */
export function decodeDistinctKeys(lists: readonly Uint8Array[]): Uint8Array[] {
  const seen = new Set<string>();
  const keys: Uint8Array[] = [];
  for (const list of lists) {
    for (const reader = new ChangeListReader(list); reader.next();) {
      const { bytes, keyStart, keyEnd, isRange } = reader;
      const text = keyBytesToString(bytes, keyStart, keyEnd);
      if (isRange || seen.has(text)) continue;
      seen.add(text);
      keys.push(bytes.subarray(keyStart, keyEnd));
    }
  }
  return keys;
}
