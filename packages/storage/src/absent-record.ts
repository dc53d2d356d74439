/**
 * The synthetic tombstone that marks a key or page as absent. It has the lowest possible timestamp, so it never wins
 * over a real write, and is always old enough to be purged.
 */
import { encodeRecord } from '@torc/base/record/codec';
import { winningSiblingIsTombstone, winningSiblingStamp } from '@torc/base/record/encoded-record';

/**
 * The write id (node id and timestamp) of the tombstone. No real node has this id, and no real write this timestamp.
 */
export const ABSENT_RECORD_VERSION_DOT = { actor: 0, stamp: 1 } as const;

const { actor, stamp } = ABSENT_RECORD_VERSION_DOT;

export const ABSENT_RECORD: Uint8Array = encodeRecord({
  vector: [{ actor, since: stamp, upto: stamp }],
  siblings: [{ dot: ABSENT_RECORD_VERSION_DOT, tombstone: true, value: new Uint8Array(0) }],
}).slice();

export function isAbsent(bytes: Uint8Array, start: number): boolean {
  return (
    winningSiblingStamp(bytes, start) === ABSENT_RECORD_VERSION_DOT.stamp && winningSiblingIsTombstone(bytes, start)
  );
}
