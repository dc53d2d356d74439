/**
 * A copy: a log entry for a large string whose value equals that of another record in the same memtable, as after
 * RENAME or PERSIST. It names that record, the *source*, instead of repeating the value. In place of a record it has:
 *
 *     u32  length of the source's engine key
 *     u53  stamp of the source
 *     the source's engine key
 *     the new record without its value, which is its last part
 *
 * The source is the result of its key's previous entry, which lies in a segment of the same memtable.
 */
import { assert } from '@torc/base/assert';
import { copyBytes, readU32, readU53, writeU32, writeU53 } from '@torc/base/bytes';
import { siblingCount, winningSiblingStamp, winningSiblingValueLength } from '@torc/base/record/encoded-record';
import { allocateSlabBytes } from '@torc/base/slab';
import { SOURCE_KEY_AT, SOURCE_STAMP_AT } from './commit-log/entry.ts';
import { EngineKey } from './key.ts';
import type { Memtable } from './memtable/memtable.ts';

/** A smaller value costs less to log than to look for. */
export const MIN_COPIED_BYTES: number = 16 * 1024;

/** Encodes the entry `ref` as a copy of `source`. `sourceStamp` is passed because `ref` may have overwritten it. */
export function encodeCopy(memtable: Memtable, ref: number, source: number, sourceStamp: number): Uint8Array {
  const valueBytes = soleValueBytes(memtable, ref);
  assert(valueBytes >= 0 && valueBytes === soleValueBytes(memtable, source), 'a copy has the value of its source');
  const valueAt = endOf(memtable, ref) - valueBytes;
  const [keyAt, sourceAt, recordAt] = [memtable.keyAt(source), memtable.recordAt(source), memtable.recordAt(ref)];
  const headAt = SOURCE_KEY_AT + sourceAt - keyAt;
  const copy = allocateSlabBytes(headAt + valueAt - recordAt);
  writeU32(copy, 0, sourceAt - keyAt);
  writeU53(copy, SOURCE_STAMP_AT, sourceStamp);
  copyBytes(memtable.bytesOf(source), keyAt, sourceAt, copy, SOURCE_KEY_AT);
  copyBytes(memtable.bytesOf(ref), recordAt, valueAt, copy, headAt);
  return copy;
}

/**
 * Returns the entry of `key` that holds the value ending at `bytes[valueEnd]`. Returns 0 if the value is not in this
 * memtable, is too small for a copy entry, or has siblings.
 */
export function findSource(memtable: Memtable, key: EngineKey, bytes: Uint8Array, valueEnd: number): number {
  const ref = memtable.find(key);
  if (ref === 0 || memtable.bytesOf(ref) !== bytes || endOf(memtable, ref) !== valueEnd) return 0;
  return soleValueBytes(memtable, ref) >= MIN_COPIED_BYTES ? ref : 0;
}

/** Returns the record that a well-formed copy stands for, or `undefined` if the memtable lacks its source. */
export function recordOfCopy(
  memtable: Memtable,
  bytes: Uint8Array,
  start: number,
  end: number,
): Uint8Array | undefined {
  const headAt = start + SOURCE_KEY_AT + readU32(bytes, start);
  const source = memtable.find(new EngineKey().pointAtEncoded(bytes, start + SOURCE_KEY_AT, headAt));
  const valueBytes = winningSiblingValueLength(bytes, headAt);
  if (source === 0 || soleValueBytes(memtable, source) !== valueBytes) return undefined;
  const [from, sourceEnd] = [memtable.bytesOf(source), endOf(memtable, source)];
  if (winningSiblingStamp(from, memtable.recordAt(source)) !== readU53(bytes, start + SOURCE_STAMP_AT))
    return undefined;
  const record = new Uint8Array(end - headAt + valueBytes);
  copyBytes(bytes, headAt, end, record, 0);
  copyBytes(from, sourceEnd - valueBytes, sourceEnd, record, end - headAt);
  return record;
}

/** Returns the length of an entry's value, or -1 if the record has siblings, which follow the value. */
function soleValueBytes(memtable: Memtable, ref: number): number {
  const [bytes, at] = [memtable.bytesOf(ref), memtable.recordAt(ref)];
  return siblingCount(bytes, at) === 1 ? winningSiblingValueLength(bytes, at) : -1;
}

function endOf(memtable: Memtable, ref: number): number {
  return memtable.recordAt(ref) + memtable.recordBytes(ref);
}
