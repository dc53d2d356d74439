/**
 * The cursor of a scan (`docs/internals/scan.md`). A cursor is a number below 2^53. Its high 32 bits are a
 * hash ring position. Its low 21 bits are a second hash of a key, called the key's *place*. Cursor 0 means both the
 * beginning and the end of a scan.
 *
 * Keys that share a Redis hash tag have the same ring position. They are visited in order of place, so a page can end
 * in the middle of a large group of such keys. A key's cursor never changes, so a cursor is valid on every node,
 * regardless of later writes and deletes.
 *
 * The second hash is keyed with the cluster id, so that clients cannot easily choose keys that share a place.
 */
import { asciiBytes } from '@torc/base/bytes';
import { halfSipHash13, hash32 } from '@torc/base/hash';
import type { EngineKey } from '@torc/storage/key';

const PLACE_BITS = 21;
/**
 * The number of cursor values per ring position. Several keys can have the same ring position. The low bits of the
 * cursor, a second hash of the key, define the scan order among such keys.
 */
export const CURSORS_PER_RING_POSITION: number = 2 ** PLACE_BITS;

/** The cursor that marks the end of a scan. It is greater than all others, and is sent to clients and peers as 0. */
export const END_CURSOR: number = 2 ** 53;

export const LAST_POSITION = 0xffffffff;

export class Cursors {
  readonly #key0: number;
  readonly #key1: number;

  constructor(clusterId: string) {
    const bytes = asciiBytes(clusterId);
    this.#key0 = hash32(bytes, 0, bytes.length, 1) | 0;
    this.#key1 = hash32(bytes, 0, bytes.length, 2) | 0;
  }

  of({ position, bytes, start, end }: EngineKey): number {
    return (
      firstCursorAtRingPosition(position) +
      (halfSipHash13(bytes, start, end, this.#key0, this.#key1) >>> (32 - PLACE_BITS))
    );
  }
}

/**
 * A page of the ring ends only at a multiple of four. That leaves other values to the tokens of local scans, which
 * visit a hash tag in another order, so that a client can take its cursor from a standalone node to the ring.
 */
export function pageBoundaryOf(cursor: number): number {
  return cursor - (cursor % 4);
}

/** Maps a number below 2^19 to a token. Odd values would be short cursors at position 0. */
export function localToken(number: number): number {
  return 4 * number + 2;
}

export function isLocalCursor(cursor: number): boolean {
  return cursor % 4 === 2;
}

export function firstCursorAtRingPosition(position: number): number {
  return position * CURSORS_PER_RING_POSITION;
}

/** The last ring position of the partition that contains `position`, in a ring of 2^`partitionBits` partitions. */
export function lastRingPositionInPartition(position: number, partitionBits: number): number {
  if (partitionBits === 0) return LAST_POSITION;
  return (position | (LAST_POSITION >>> partitionBits)) >>> 0;
}
