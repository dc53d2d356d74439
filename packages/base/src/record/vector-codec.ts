/**
 * The two encodings of a version vector. One is embedded in a record (`docs/internals/formats/record.md`). The other is
 * standalone, and is used for clients' causal contexts and sessions (`docs/internals/protocols/peer-messages.md`).
 * Equal vectors always encode to the same bytes.
 */
import { assert } from '../assert.ts';
import { readU32, readU53, writeU32, writeU53 } from '../bytes.ts';
import { CodecError } from '../errors.ts';
import { findVectorInvariantViolation, type VersionVector, type StampInterval } from './version-vector.ts';

export const VERSION_VECTOR_INTERVAL_BYTES = 20;
export const MAX_VERSION_VECTOR_INTERVALS = 0xffff;

const VECTOR_FORMAT = 1;

/** Writes the version vector's entries, 20 bytes each, and returns the end offset. */
export function writeVersionVectorIntervals(vector: VersionVector, into: Uint8Array, start: number): number {
  let at = start;
  for (const entry of vector) {
    writeU32(into, at, entry.actor);
    writeU53(into, at + 4, entry.since);
    writeU53(into, at + 12, entry.upto);
    at += VERSION_VECTOR_INTERVAL_BYTES;
  }
  return at;
}

/**
 * Decodes `count` version vector entries without checking bounds or validity. The caller must check the length first,
 * and call `findVectorInvariantViolation` afterwards.
 */
export function readVersionVectorIntervals(bytes: Uint8Array, start: number, count: number): VersionVector {
  const vector: StampInterval[] = [];
  for (let n = 0, at = start; n < count; n += 1, at += VERSION_VECTOR_INTERVAL_BYTES) {
    vector.push({ actor: readU32(bytes, at), since: readU53(bytes, at + 4), upto: readU53(bytes, at + 12) });
  }
  return vector;
}

/** Encodes a standalone vector: a format version byte, then the intervals. The length implies their count. */
export function encodeVector(vector: VersionVector): Uint8Array {
  assert(vector.length <= MAX_VERSION_VECTOR_INTERVALS, 'a version vector must have at most 65535 intervals');
  const bytes = new Uint8Array(1 + vector.length * VERSION_VECTOR_INTERVAL_BYTES);
  bytes[0] = VECTOR_FORMAT;
  writeVersionVectorIntervals(vector, bytes, 1);
  return bytes;
}

/** Decodes exactly `[start, end)` without retaining the bytes. Throws a `CodecError` if they are not a valid vector. */
export function decodeVector(bytes: Uint8Array, start = 0, end: number = bytes.length): VersionVector {
  if (end <= start) throw new CodecError('not a version vector: it is empty');
  if (bytes[start] !== VECTOR_FORMAT)
    throw new CodecError('not a version vector: its first byte names an unknown version of the encoding');
  const count = (end - start - 1) / VERSION_VECTOR_INTERVAL_BYTES;
  if (!Number.isInteger(count))
    throw new CodecError('not a version vector: the data is truncated and ends inside an interval entry');
  if (count > MAX_VERSION_VECTOR_INTERVALS)
    throw new CodecError('not a version vector: it has too many intervals of write counters');
  const vector = readVersionVectorIntervals(bytes, start + 1, count);
  const wrong = findVectorInvariantViolation(vector);
  if (wrong !== undefined) throw new CodecError(`not a version vector: ${wrong}`);
  return vector;
}
