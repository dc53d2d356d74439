/**
 * The record encoding, used in memory, on disk and between nodes. It is specified in
 * `docs/internals/formats/record.md`.
 *
 * A record holds a key's concurrent versions (siblings). The winning sibling's fields come first, at fixed offsets.
 * Nearly every record has a single sibling, and can therefore be read and rewritten without decoding
 * (`encoded-record.ts`). The encoding is canonical: equal records have equal bytes.
 */
import { assert } from '../assert.ts';
import { copyBytes, readU16, readU32, readU53, writeU16, writeU32, writeU53 } from '../bytes.ts';
import { CodecError } from '../errors.ts';
import { findVectorInvariantViolation, vectorCoversDot, type VersionVector } from './version-vector.ts';
import {
  VERSION_VECTOR_INTERVAL_BYTES,
  MAX_VERSION_VECTOR_INTERVALS,
  readVersionVectorIntervals,
  writeVersionVectorIntervals,
} from './vector-codec.ts';
import { MAX_STAMP } from './dot.ts';
import { compareSiblings, type Sibling, type TorcRecord } from './record.ts';
import { MAX_VALUE_TYPE, STRING, type ValueType } from './value-type.ts';
import { allocateSlabBytes, copyToSlab } from '../slab.ts';

export const STRING_RECORD_FORMAT_VERSION = 1;
/** The format version of a record in which at least one sibling is not a string. */
export const COLLECTION_RECORD_FORMAT_VERSION = 2;
export const RECORD_HEADER_BYTES = 32;
export const SIBLING_HEADER_BYTES = 28;
export { VERSION_VECTOR_INTERVAL_BYTES } from './vector-codec.ts';

export const FLAG_TOMBSTONE = 1;
export const FLAG_OPERATION_ID = 2;
export const FLAG_HAS_LAST_WRITE_WINS_STAMP = 4;
export const VALUE_TYPE_SHIFT = 3;
export const VALUE_TYPE_MASK: number = 15 << VALUE_TYPE_SHIFT;
export const KNOWN_RECORD_FLAGS_MASK: number =
  FLAG_TOMBSTONE | FLAG_OPERATION_ID | FLAG_HAS_LAST_WRITE_WINS_STAMP | VALUE_TYPE_MASK;

const MAX_SIBLINGS = 0xffff;
export const MAX_OPERATION_ID_BYTES = 64;

export function encodedRecordBytes(record: TorcRecord): number {
  let size =
    RECORD_HEADER_BYTES +
    record.vector.length * VERSION_VECTOR_INTERVAL_BYTES +
    (record.siblings.length - 1) * SIBLING_HEADER_BYTES;
  for (const sibling of record.siblings) size += tailBytes(sibling);
  return size;
}

function tailBytes(sibling: Sibling): number {
  return (
    (sibling.firstStamp === undefined ? 0 : 8) +
    (sibling.id === undefined ? 0 : 1 + sibling.id.length) +
    sibling.value.length
  );
}

export function encodeRecord(record: TorcRecord): Uint8Array {
  const bytes = allocateSlabBytes(encodedRecordBytes(record));
  encodeRecordInto(record, bytes, 0);
  return bytes;
}

/** Writes `encodedRecordBytes(record)` bytes and returns the end offset. */
export function encodeRecordInto(record: TorcRecord, into: Uint8Array, start: number): number {
  assert(
    record.siblings.length >= 1 && record.siblings.length <= MAX_SIBLINGS,
    'a record must have 1 to 65535 siblings',
  );
  assert(record.vector.length <= MAX_VERSION_VECTOR_INTERVALS, 'a version vector must have at most 65535 intervals');
  const winner = record.siblings[0] as Sibling;
  into[start] = versionOf(record.siblings);
  into[start + 1] = flagsOf(winner);
  writeU16(into, start + 2, record.siblings.length);
  writeU16(into, start + 4, record.vector.length);
  writeU16(into, start + 6, 0);
  writeFields(into, start + 8, winner);
  let at = writeTail(into, writeVersionVectorIntervals(record.vector, into, start + RECORD_HEADER_BYTES), winner);
  for (let i = 1; i < record.siblings.length; i += 1) {
    const sibling = record.siblings[i] as Sibling;
    writeU32(into, at, flagsOf(sibling));
    writeFields(into, at + 4, sibling);
    at = writeTail(into, at + SIBLING_HEADER_BYTES, sibling);
  }
  return at;
}

function versionOf(siblings: readonly Sibling[]): number {
  return siblings.some(({ type = STRING }) => type !== STRING)
    ? COLLECTION_RECORD_FORMAT_VERSION
    : STRING_RECORD_FORMAT_VERSION;
}

function flagsOf(sibling: Sibling): number {
  return (
    (sibling.tombstone === true ? FLAG_TOMBSTONE : 0) |
    (sibling.id === undefined ? 0 : FLAG_OPERATION_ID) |
    (sibling.firstStamp === undefined ? 0 : FLAG_HAS_LAST_WRITE_WINS_STAMP) |
    ((sibling.type ?? STRING) << VALUE_TYPE_SHIFT)
  );
}

/** Writes a version's fixed fields, 24 bytes: value length, id of the writing node, timestamp, expiry time. */
function writeFields(into: Uint8Array, at: number, sibling: Sibling): void {
  writeU32(into, at, sibling.value.length);
  writeU32(into, at + 4, sibling.dot.actor);
  writeU53(into, at + 8, sibling.dot.stamp);
  writeU53(into, at + 16, sibling.expiresAtMs ?? 0);
}

function writeTail(into: Uint8Array, start: number, sibling: Sibling): number {
  let at = start;
  if (sibling.firstStamp !== undefined) {
    writeU53(into, at, sibling.firstStamp);
    at += 8;
  }
  if (sibling.id !== undefined) {
    into[at] = sibling.id.length;
    copyBytes(sibling.id, 0, sibling.id.length, into, at + 1);
    at += 1 + sibling.id.length;
  }
  copyBytes(sibling.value, 0, sibling.value.length, into, at);
  return at + sibling.value.length;
}

/**
 * Decodes exactly `[start, end)`, copying values and ids. Throws a `CodecError` if the bytes are not a valid record.
 */
export function decodeRecord(bytes: Uint8Array, start = 0, end: number = bytes.length): TorcRecord {
  return new RecordReader(bytes, start, end).record();
}

type Writable<T> = { -readonly [K in keyof T]: T[K] };

class RecordReader {
  readonly #bytes: Uint8Array;
  readonly #end: number;
  #at: number;

  constructor(bytes: Uint8Array, start: number, end: number) {
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
  }

  record(): TorcRecord {
    const head = this.#take(RECORD_HEADER_BYTES);
    const bytes = this.#bytes;
    this.#require(
      bytes[head] === STRING_RECORD_FORMAT_VERSION || bytes[head] === COLLECTION_RECORD_FORMAT_VERSION,
      'unknown record version',
    );
    this.#require(readU16(bytes, head + 6) === 0, 'reserved bytes are not zero in the record header');
    const siblingCount = readU16(bytes, head + 2);
    this.#require(siblingCount >= 1, 'no siblings');
    const vector = this.#vector(readU16(bytes, head + 4));
    const siblings = [this.#sibling(bytes[head + 1] as number, head + 8)];
    for (let i = 1; i < siblingCount; i += 1) {
      const other = this.#take(SIBLING_HEADER_BYTES);
      siblings.push(this.#sibling(readU32(bytes, other), other + 4));
    }
    this.#require(this.#at === this.#end, 'unexpected trailing bytes');
    this.#require(bytes[head] === versionOf(siblings), 'the record version does not match the types of its values');
    this.#checkOrder(vector, siblings);
    return { vector, siblings };
  }

  #vector(count: number): VersionVector {
    const vector = readVersionVectorIntervals(this.#bytes, this.#take(count * VERSION_VECTOR_INTERVAL_BYTES), count);
    const wrong = findVectorInvariantViolation(vector);
    this.#require(wrong === undefined, wrong ?? '');
    return vector;
  }

  #sibling(flags: number, fields: number): Sibling {
    this.#require((flags & ~KNOWN_RECORD_FLAGS_MASK) === 0, 'unknown flags');
    const bytes = this.#bytes;
    const valueLength = readU32(bytes, fields);
    const dot = { actor: readU32(bytes, fields + 4), stamp: readU53(bytes, fields + 8) };
    const expiresAtMs = readU53(bytes, fields + 16);
    this.#require(dot.stamp <= MAX_STAMP && expiresAtMs <= MAX_STAMP, 'a timestamp or expiry is out of range');
    const firstStamp = flags & FLAG_HAS_LAST_WRITE_WINS_STAMP ? readU53(bytes, this.#take(8)) : undefined;
    this.#require(
      firstStamp === undefined || firstStamp <= MAX_STAMP,
      'the time at which a write was first received is out of range',
    );
    const id = flags & FLAG_OPERATION_ID ? this.#id() : undefined;
    const tombstone = (flags & FLAG_TOMBSTONE) !== 0;
    this.#require(!tombstone || valueLength === 0, 'a tombstone has a value');
    const type = flags >>> VALUE_TYPE_SHIFT;
    this.#require(type <= (tombstone ? STRING : MAX_VALUE_TYPE), 'unknown flags');
    const valueAt = this.#take(valueLength);
    // Assign the fields one by one: this is a hot path, and a literal with conditional spreads is ten times slower.
    const sibling: Writable<Sibling> = { dot, value: copyToSlab(bytes, valueAt, valueAt + valueLength) };
    if (expiresAtMs !== 0) sibling.expiresAtMs = expiresAtMs;
    if (tombstone) sibling.tombstone = true;
    if (id !== undefined) sibling.id = id;
    if (firstStamp !== undefined) sibling.firstStamp = firstStamp;
    if (type !== STRING) sibling.type = type as ValueType;
    return sibling;
  }

  #id(): Uint8Array {
    const length = this.#bytes[this.#take(1)] as number;
    this.#require(length >= 1 && length <= MAX_OPERATION_ID_BYTES, 'an operation id is empty or too long');
    const at = this.#take(length);
    return copyToSlab(this.#bytes, at, at + length);
  }

  #checkOrder(vector: VersionVector, siblings: readonly Sibling[]): void {
    siblings.forEach((sibling, at) => {
      this.#require(
        vectorCoversDot(vector, sibling.dot),
        "a sibling (concurrent version) is missing from the record's version vector",
      );
      const before = siblings[at - 1];
      this.#require(
        before === undefined || compareSiblings(before, sibling) < 0,
        'the siblings (concurrent versions) of a record are not in sorted order',
      );
    });
  }

  #take(length: number): number {
    const at = this.#at;
    this.#require(length <= this.#end - at, 'unexpected end of data');
    this.#at = at + length;
    return at;
  }

  #require(condition: boolean, what: string): asserts condition {
    if (!condition) throw new CodecError(`not a record: ${what}`);
  }
}
