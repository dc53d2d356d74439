/**
 * A record is a key's version vector and all of its siblings (concurrent versions). Replication always sends whole
 * records, because sending deltas can lose acknowledged writes (see `packages/sim/test/models/one-key.test.ts`).
 *
 * Invariants:
 * 1. The vector covers the dot (writer id and timestamp) of every sibling. A covered dot that is not among the siblings
 *    was superseded.
 * 2. There is at least one sibling. Siblings have distinct dots and are sorted winner first (`compareSiblings`).
 * 3. A tombstone has an empty value and no type.
 */
import { compareBytes } from '../bytes.ts';
import type { VersionVector } from './version-vector.ts';
import type { Dot } from './dot.ts';
import type { ValueType } from './value-type.ts';

export interface Sibling {
  readonly dot: Dot;
  /** Expiry time in ms since 1970. Absent if the value does not expire. */
  readonly expiresAtMs?: number;
  readonly tombstone?: true;
  /** The operation id (1 to 64 bytes), present if the client sent one or another node coordinated the write. */
  readonly id?: Uint8Array;
  /**
   * The timestamp that orders this version under last-write-wins. For a forwarded write, it is assigned by the node
   * that received the write from the client, and stays the same across retries. The field is omitted if it equals the
   * timestamp in `dot`, which is assigned by the node that executes the write.
   */
  readonly firstStamp?: number;
  /** Absent for a string and for a tombstone. */
  readonly type?: ValueType;
  readonly value: Uint8Array;
}

export interface TorcRecord {
  readonly vector: VersionVector;
  readonly siblings: readonly Sibling[];
}

/** Returns the timestamp by which a version is ordered under the `latest` (last write wins) conflict rule. */
export function lastWriteWinsStamp(sibling: Sibling): number {
  return sibling.firstStamp ?? sibling.dot.stamp;
}

/**
 * Comparator that sorts the winning version first: descending by `lastWriteWinsStamp`, then by the writing node's id.
 */
export function compareSiblings(a: Sibling, b: Sibling): number {
  return lastWriteWinsStamp(b) - lastWriteWinsStamp(a) || b.dot.actor - a.dot.actor || b.dot.stamp - a.dot.stamp;
}

export function sameDot(a: Dot, b: Dot): boolean {
  return a.stamp === b.stamp && a.actor === b.actor;
}

export function hasSameOperationId(a: Sibling, b: Sibling): boolean {
  if (a.id === undefined || b.id === undefined) return false;
  return compareBytes(a.id, 0, a.id.length, b.id, 0, b.id.length) === 0;
}
