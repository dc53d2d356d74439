/**
 * The record that FLUSHDB writes for each slot group of a database, and the rule that says which records it deletes
 * (`docs/internals/flushes.md`, `docs/internals/formats/flush-mark.md`).
 */
import { assert } from '@torc/base/assert';
import { dataViewOf, readF64 } from '@torc/base/bytes';
import { SLOT_GROUP_COUNT, slotGroupOf } from '@torc/base/position';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { actorIdForHintedHandoffWrites } from '@torc/base/record/dot';
import {
  siblingCount,
  winningSiblingIsTombstone,
  winningSiblingStamp,
  winningSiblingValueLength,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import { lastWriteWinsStamp, type Sibling, type TorcRecord } from '@torc/base/record/record';
import { unionVectors } from '@torc/base/record/version-vector';
import { EngineKey, FIRST_FLUSH_MARK_BUCKET, FIRST_FEED_BUCKET, flushMarkBucketOf, type KeyRange } from '../key.ts';

export const POSITIONS_PER_SLOT_GROUP: number = 2 ** 32 / SLOT_GROUP_COUNT;

export const FLUSH_MARKS_RANGE: KeyRange = {
  from: Uint8Array.of(FIRST_FLUSH_MARK_BUCKET >>> 8, 0),
  to: Uint8Array.of(FIRST_FEED_BUCKET >>> 8, 0),
};

const GROUP_BYTES = 2;
const COUNT_BYTES = 8;
const NO_VALUE = new Uint8Array(0);

/** Consecutive slot groups of one database. `last` is inclusive. */
export interface SlotGroupRange {
  readonly db: number;
  readonly first: number;
  readonly last: number;
}

/** Returns the slot groups of one of the 2^`bits` equal parts of a database. */
export function slotGroupsOfPart(db: number, bits: number, index: number): SlotGroupRange {
  const width = SLOT_GROUP_COUNT >>> bits;
  assert(width > 0, 'a partition with flush marks must consist of whole slot groups');
  return { db, first: index * width, last: (index + 1) * width - 1 };
}

/**
 * Returns the key of a slot group's mark. `into` may be an earlier result, which is then reused. A subclass of
 * `EngineKey` would make V8 discard the compiled code of the write path.
 */
export function flushMarkKeyAt(db: number, group: number, into: EngineKey = new EngineKey()): EngineKey {
  if (into.end === 0) into.bytes = new Uint8Array(GROUP_BYTES);
  into.end = GROUP_BYTES;
  into.bucket = flushMarkBucketOf(db);
  into.position = group * POSITIONS_PER_SLOT_GROUP;
  into.bytes[0] = group >>> 8;
  into.bytes[1] = group;
  into.hash = -1;
  return into;
}

/** Returns the key of the mark that applies to a client's key. */
export function flushMarkKeyOf({ bucket, position }: EngineKey): EngineKey {
  return flushMarkKeyAt(bucket, slotGroupOf(position));
}

/** With a `keyCount` the mark is pending, and without one it is finished. */
export function encodeFlushMark(stamp: number, keyCount: number | undefined): Uint8Array {
  const dot = { actor: 0, stamp };
  const value = keyCount === undefined ? NO_VALUE : new Uint8Array(COUNT_BYTES);
  if (keyCount !== undefined) dataViewOf(value).setFloat64(0, keyCount, true);
  const sibling: Sibling = keyCount === undefined ? { dot, value, tombstone: true } : { dot, value };
  return encodeRecord({ vector: [{ actor: 0, since: stamp, upto: stamp }], siblings: [sibling] }).slice();
}

/** Returns the mark's stamp, or 0 if it is finished. */
export function pendingStampOfMark(bytes: Uint8Array, start: number): number {
  return winningSiblingIsTombstone(bytes, start) ? 0 : winningSiblingStamp(bytes, start);
}

export function keyCountOfMark(bytes: Uint8Array, start: number): number {
  if (winningSiblingValueLength(bytes, start) < COUNT_BYTES) return 0;
  return readF64(bytes, winningSiblingValueOffset(bytes, start));
}

/** Whether a mark with this stamp hides a stored record. A plain tombstone has no value to hide. */
export function isHiddenByMark(bytes: Uint8Array, start: number, stamp: number): boolean {
  if (winningSiblingStamp(bytes, start) > stamp) return false;
  return !winningSiblingIsTombstone(bytes, start) || siblingCount(bytes, start) > 1;
}

/** Returns the tombstone that a delete at the time of the flush would have written over a hidden record. */
export function encodeTombstoneOfHidden(bytes: Uint8Array, start: number, end: number, stamp: number): Uint8Array {
  const vector = unionVectors(decodeRecord(bytes, start, end).vector, [{ actor: 0, since: stamp, upto: stamp }]);
  const tombstone: Sibling = { dot: { actor: 0, stamp }, value: NO_VALUE, tombstone: true };
  return encodeRecord({ vector, siblings: [tombstone] }).slice();
}

/**
 * Removes the versions that a flush has deleted from a hint, or from another replica's record. Returns `undefined` if
 * none is left.
 *
 * A leader's write is judged by its own stamp, because a command that was sent before the flush may have run after it.
 * A hint is judged by its rank, because it may repeat a write that a leader ran before the flush. `hintStamp`
 * applies only to hints.
 */
export function withoutFlushedVersions(record: TorcRecord, stamp: number, hintStamp = 0): TorcRecord | undefined {
  const isHint = ({ dot }: Sibling): boolean => dot.actor >= actorIdForHintedHandoffWrites(0);
  const siblings = record.siblings.filter((one) =>
    isHint(one) ? lastWriteWinsStamp(one) > Math.max(stamp, hintStamp) : one.dot.stamp > stamp,
  );
  if (siblings.length === 0) return undefined;
  return siblings.length === record.siblings.length ? record : { vector: record.vector, siblings };
}
