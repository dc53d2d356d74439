/**
 * Reads and writes encoded records without decoding them into objects. Nearly every request takes this path.
 *
 * A record is passed as `(bytes, at)`, where `at` is the offset of its first byte, or negative if there is no record.
 * `codec.prop.test.ts` checks that these functions agree with `codec.ts` and `write.ts`.
 */
import { copyBytes, readU16, readU32, readU53, writeU16, writeU32, writeU53 } from '../bytes.ts';
import {
  FLAG_HAS_LAST_WRITE_WINS_STAMP,
  FLAG_OPERATION_ID,
  FLAG_TOMBSTONE,
  VERSION_VECTOR_INTERVAL_BYTES,
  KNOWN_RECORD_FLAGS_MASK,
  MAX_OPERATION_ID_BYTES,
  STRING_RECORD_FORMAT_VERSION,
  VALUE_TYPE_MASK,
  VALUE_TYPE_SHIFT,
  COLLECTION_RECORD_FORMAT_VERSION,
  RECORD_HEADER_BYTES,
} from './codec.ts';
import { MAX_STAMP } from './dot.ts';
import { VECTOR_PRUNE_THRESHOLD_ENTRIES } from './prune.ts';
import { MAX_VALUE_TYPE, STRING, type ValueType } from './value-type.ts';

const FIRST_STAMP_BYTES = 8;

/** Whether the winning version is neither a tombstone nor expired at `wallMs`. */
export function winningSiblingIsLive(bytes: Uint8Array, at: number, wallMs: number): boolean {
  if (((bytes[at + 1] as number) & FLAG_TOMBSTONE) !== 0) return false;
  const expiresAtMs = readU53(bytes, at + 24);
  return expiresAtMs === 0 || expiresAtMs > wallMs;
}

export function winningSiblingIsTombstone(bytes: Uint8Array, at: number): boolean {
  return ((bytes[at + 1] as number) & FLAG_TOMBSTONE) !== 0;
}

/** Whether a tombstone is the record's only version. */
export function isSoleTombstone(bytes: Uint8Array, at: number): boolean {
  return winningSiblingIsTombstone(bytes, at) && siblingCount(bytes, at) === 1;
}

export function winningSiblingType(bytes: Uint8Array, at: number): ValueType {
  return ((bytes[at + 1] as number) >>> VALUE_TYPE_SHIFT) as ValueType;
}

/** The format version of a record whose only sibling has this type. */
export function recordVersionOf(type: number): number {
  return type === STRING ? STRING_RECORD_FORMAT_VERSION : COLLECTION_RECORD_FORMAT_VERSION;
}

export function siblingCount(bytes: Uint8Array, at: number): number {
  return readU16(bytes, at + 2);
}

/** Returns the expiry time in ms since 1970, or 0 if the winning version does not expire. */
export function winningSiblingExpiresAtMs(bytes: Uint8Array, at: number): number {
  return readU53(bytes, at + 24);
}

export function winningSiblingStamp(bytes: Uint8Array, at: number): number {
  return readU53(bytes, at + 16);
}

export function winningSiblingValueLength(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 8);
}

export function winningSiblingValueOffset(bytes: Uint8Array, at: number): number {
  const flags = bytes[at + 1] as number;
  let value = at + RECORD_HEADER_BYTES + readU16(bytes, at + 4) * VERSION_VECTOR_INTERVAL_BYTES;
  if (flags & FLAG_HAS_LAST_WRITE_WINS_STAMP) value += FIRST_STAMP_BYTES;
  if (flags & FLAG_OPERATION_ID) value += 1 + (bytes[value] as number);
  return value;
}

/** Returns the length of the winning version's operation id, which ends where its value begins, or 0. */
export function winningSiblingIdLength(bytes: Uint8Array, at: number): number {
  const flags = bytes[at + 1] as number;
  if ((flags & FLAG_OPERATION_ID) === 0) return 0;
  const fields = at + RECORD_HEADER_BYTES + readU16(bytes, at + 4) * VERSION_VECTOR_INTERVAL_BYTES;
  return bytes[fields + (flags & FLAG_HAS_LAST_WRITE_WINS_STAMP ? FIRST_STAMP_BYTES : 0)] as number;
}

/** Copies a single-sibling record without its value, turning it into a tombstone. */
export function writeExpiredRecordAsTombstone(into: Uint8Array, at: number, old: Uint8Array, oldAt: number): void {
  copyBytes(old, oldAt, winningSiblingValueOffset(old, oldAt), into, at);
  into[at] = STRING_RECORD_FORMAT_VERSION;
  into[at + 1] = ((old[oldAt + 1] as number) & ~VALUE_TYPE_MASK) | FLAG_TOMBSTONE;
  writeU32(into, at + 8, 0);
  writeU53(into, at + 24, 0);
}

/** Returns the winning version's last-write-wins timestamp (`lastWriteWinsStamp`), or 0 if there is no record. */
export function winningSiblingLastWriteWinsStamp(bytes: Uint8Array, at: number): number {
  if (at < 0) return 0;
  const isPlaced = ((bytes[at + 1] as number) & FLAG_HAS_LAST_WRITE_WINS_STAMP) !== 0;
  return isPlaced
    ? readU53(bytes, at + RECORD_HEADER_BYTES + readU16(bytes, at + 4) * VERSION_VECTOR_INTERVAL_BYTES)
    : winningSiblingStamp(bytes, at);
}

/**
 * Returns the highest timestamp in the record's version vector, or 0 if there is no record. A new write's timestamp
 * must be higher.
 */
export function readHighestVersionVectorStamp(bytes: Uint8Array, at: number): number {
  if (at < 0) return 0;
  let highest = 0;
  let entry = at + RECORD_HEADER_BYTES;
  for (let i = readU16(bytes, at + 4); i > 0; i -= 1, entry += VERSION_VECTOR_INTERVAL_BYTES) {
    const upto = readU53(bytes, entry + 12);
    if (upto > highest) highest = upto;
  }
  return highest;
}

/**
 * Returns the number of entries that the version vector will have after a blind write (one without a causal context) by
 * the node `actor`. Returns -1 if the vector may need pruning, in which case the caller must use the general path
 * (`write.ts`).
 */
export function vectorLengthAfterBlindWrite(
  bytes: Uint8Array,
  at: number,
  actor: number,
  lineageFloor: number,
): number {
  if (at < 0) return 1;
  const count = readU16(bytes, at + 4);
  const own = ownInterval(bytes, at, actor);
  const after = own >= 0 && readU53(bytes, own + 12) >= lineageFloor ? count : count + 1;
  return after > VECTOR_PRUNE_THRESHOLD_ENTRIES ? -1 : after;
}

/**
 * Whether `[start, end)` is exactly one valid record with a single sibling, which is the common case. If not, use
 * `decodeRecord` to decode the bytes or to get an error.
 */
export function isSingleSiblingRecord(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start < RECORD_HEADER_BYTES || readU16(bytes, start + 6) !== 0) return false;
  const flags = bytes[start + 1] as number;
  if ((flags & ~KNOWN_RECORD_FLAGS_MASK) !== 0 || siblingCount(bytes, start) !== 1) return false;
  const type = flags >>> VALUE_TYPE_SHIFT;
  if (type > MAX_VALUE_TYPE || bytes[start] !== recordVersionOf(type)) return false;
  const valueBytes = winningSiblingValueLength(bytes, start);
  if ((flags & FLAG_TOMBSTONE) !== 0 && (valueBytes !== 0 || type !== STRING)) return false;
  if (!(winningSiblingStamp(bytes, start) <= MAX_STAMP && winningSiblingExpiresAtMs(bytes, start) <= MAX_STAMP))
    return false;
  const vectorBytes = readU16(bytes, start + 4) * VERSION_VECTOR_INTERVAL_BYTES;
  let at = start + RECORD_HEADER_BYTES + vectorBytes;
  if (at > end || !isVectorOf(bytes, start)) return false;
  if ((flags & FLAG_HAS_LAST_WRITE_WINS_STAMP) !== 0) {
    at += FIRST_STAMP_BYTES;
    if (at > end || !(readU53(bytes, at - FIRST_STAMP_BYTES) <= MAX_STAMP)) return false;
  }
  if ((flags & FLAG_OPERATION_ID) !== 0) {
    const length = at < end ? (bytes[at] as number) : 0;
    if (length < 1 || length > MAX_OPERATION_ID_BYTES) return false;
    at += 1 + length;
  }
  return at + valueBytes === end;
}

/**
 * Whether the record's version vector is valid (see `findVectorInvariantViolation`) and covers the record's winning
 * version.
 */
function isVectorOf(bytes: Uint8Array, start: number): boolean {
  const winnerActor = readU32(bytes, start + 12);
  const stamp = winningSiblingStamp(bytes, start);
  let entry = start + RECORD_HEADER_BYTES;
  let actorBefore = -1;
  let uptoBefore = 0;
  let isSeen = false;
  for (let i = readU16(bytes, start + 4); i > 0; i -= 1, entry += VERSION_VECTOR_INTERVAL_BYTES) {
    const actor = readU32(bytes, entry);
    const since = readU53(bytes, entry + 4);
    const upto = readU53(bytes, entry + 12);
    if (!(since >= 1 && since <= upto && upto <= MAX_STAMP)) return false;
    if (actor < actorBefore || (actor === actorBefore && since <= uptoBefore)) return false;
    if (actor === winnerActor && since <= stamp && stamp <= upto) isSeen = true;
    actorBefore = actor;
    uptoBefore = upto;
  }
  return isSeen;
}

/**
 * A fast check that merging the records `old` and `next` would yield exactly `next`. It requires that `next` has a
 * single version, that `old` has not seen this version, and that the version vector of `next` covers that of `old`. If
 * it returns false, the caller must do a full merge (`merge.ts`).
 */
export function recordSupersedes(next: Uint8Array, nextAt: number, old: Uint8Array, oldAt: number): boolean {
  const count = readU16(next, nextAt + 4);
  if (siblingCount(next, nextAt) !== 1 || readU16(old, oldAt + 4) !== count) return false;
  const actor = readU32(next, nextAt + 12);
  const stamp = readU53(next, nextAt + 16);
  let isNew = false;
  for (let i = 0; i < count; i += 1) {
    const a = nextAt + RECORD_HEADER_BYTES + i * VERSION_VECTOR_INTERVAL_BYTES;
    const b = oldAt + RECORD_HEADER_BYTES + i * VERSION_VECTOR_INTERVAL_BYTES;
    const entryActor = readU32(next, a);
    if (entryActor !== readU32(old, b) || readU53(next, a + 4) > readU53(old, b + 4)) return false;
    const upto = readU53(old, b + 12);
    if (readU53(next, a + 12) < upto) return false;
    if (entryActor === actor) isNew = stamp > upto;
  }
  return isNew;
}

/** Returns the offset of the newest version vector entry of the writer `actor`, or -1 if it has none. */
function ownInterval(bytes: Uint8Array, at: number, actor: number): number {
  let own = -1;
  let entry = at + RECORD_HEADER_BYTES;
  for (let i = readU16(bytes, at + 4); i > 0; i -= 1, entry += VERSION_VECTOR_INTERVAL_BYTES) {
    if (readU32(bytes, entry) === actor) own = entry;
  }
  return own;
}

export function recordSizeAfterBlindWrite(intervals: number, version: BlindWriteMetadata): number {
  return (
    RECORD_HEADER_BYTES +
    intervals * VERSION_VECTOR_INTERVAL_BYTES +
    optionalRecordFieldsBytes(version) +
    version.valueBytes
  );
}

export function recordFlagsForBlindWrite({ tombstone, id, firstStamp, type }: BlindWriteMetadata): number {
  const named = id === undefined ? 0 : FLAG_OPERATION_ID;
  return (
    (tombstone ? FLAG_TOMBSTONE : 0) |
    named |
    (firstStamp === 0 ? 0 : FLAG_HAS_LAST_WRITE_WINS_STAMP) |
    (type << VALUE_TYPE_SHIFT)
  );
}

/**
 * Returns the encoded size of the two optional fields that precede a record's value: the last-write-wins timestamp
 * (`firstStamp`) and the operation id.
 */
export function optionalRecordFieldsBytes({ id, firstStamp }: BlindWriteMetadata): number {
  return (firstStamp === 0 ? 0 : FIRST_STAMP_BYTES) + (id === undefined ? 0 : 1 + id.length);
}

/**
 * Encodes the two optional fields that precede a record's value: the last-write-wins timestamp (`firstStamp`) and the
 * operation id. Returns the offset at which the value belongs.
 */
export function writeOptionalRecordFields(
  into: Uint8Array,
  start: number,
  { id, firstStamp }: BlindWriteMetadata,
): number {
  let at = start;
  if (firstStamp !== 0) {
    writeU53(into, at, firstStamp);
    at += FIRST_STAMP_BYTES;
  }
  if (id === undefined) return at;
  into[at] = id.length;
  copyBytes(id, 0, id.length, into, at + 1);
  return at + 1 + id.length;
}

/**
 * The metadata of the version that a blind write creates. A blind write is one without a causal context. The value's
 * bytes are not included.
 */
export interface BlindWriteMetadata {
  actor: number;
  stamp: number;
  lineageFloor: number;
  tombstone: boolean;
  /** Expiry time in ms since 1970, or 0 for none. */
  expiresAtMs: number;
  /** The operation id: 1 to 64 bytes. */
  id: Uint8Array | undefined;
  /** The timestamp used instead of `stamp` for last-write-wins ordering (see `Sibling.firstStamp`), or 0 for none. */
  firstStamp: number;
  valueBytes: number;
  type: ValueType;
}

/**
 * Encodes the record that results from a blind write (one without a causal context) to the existing record at offset
 * `oldAt` of `old`. The value is not written; the function returns the offset at which it belongs. `into` may be the
 * same array as `old`, but the two records must not overlap.
 */
export function encodeBlindWrite(
  into: Uint8Array,
  start: number,
  old: Uint8Array,
  oldAt: number,
  version: BlindWriteMetadata,
): number {
  into[start] = recordVersionOf(version.type);
  into[start + 1] = recordFlagsForBlindWrite(version);
  writeU16(into, start + 2, 1);
  writeU16(into, start + 6, 0);
  writeU32(into, start + 8, version.valueBytes);
  writeU32(into, start + 12, version.actor);
  writeU53(into, start + 16, version.stamp);
  writeU53(into, start + 24, version.expiresAtMs);
  const vectorAt = start + RECORD_HEADER_BYTES;
  const end = oldAt < 0 ? writeInterval(into, vectorAt, version) : advanceInterval(into, vectorAt, old, oldAt, version);
  writeU16(into, start + 4, (end - vectorAt) / VERSION_VECTOR_INTERVAL_BYTES);
  return writeOptionalRecordFields(into, end, version);
}

function writeInterval(into: Uint8Array, at: number, version: BlindWriteMetadata): number {
  writeU32(into, at, version.actor);
  writeU53(into, at + 4, version.stamp);
  writeU53(into, at + 12, version.stamp);
  return at + VERSION_VECTOR_INTERVAL_BYTES;
}

/**
 * Copies the encoded version vector of the record `old` to `into`, adding the write `version` to it. This is the
 * counterpart of `advanceVector` (`version-vector.ts`) for encoded records.
 */
function advanceInterval(
  into: Uint8Array,
  vectorAt: number,
  old: Uint8Array,
  oldAt: number,
  version: BlindWriteMetadata,
): number {
  const from = oldAt + RECORD_HEADER_BYTES;
  const to = from + readU16(old, oldAt + 4) * VERSION_VECTOR_INTERVAL_BYTES;
  const own = ownInterval(old, oldAt, version.actor);
  const extend = own >= 0 && readU53(old, own + 12) >= version.lineageFloor;
  let at = vectorAt;
  let opened = extend;
  for (let entry = from; entry < to; entry += VERSION_VECTOR_INTERVAL_BYTES) {
    if (!opened && readU32(old, entry) > version.actor) {
      at = writeInterval(into, at, version);
      opened = true;
    }
    for (let i = 0; i < VERSION_VECTOR_INTERVAL_BYTES; i += 1) into[at + i] = old[entry + i] as number;
    if (extend && entry === own) writeU53(into, at + 12, version.stamp);
    at += VERSION_VECTOR_INTERVAL_BYTES;
  }
  return opened ? at : writeInterval(into, at, version);
}
