/**
 * Version vectors that store timestamp intervals instead of counters. An interval means that every write to this key by
 * one actor (a writing node) with a timestamp in [since, upto] has been seen.
 *
 * Invariants, checked by `findVectorInvariantViolation`:
 * 1. Intervals are sorted by (actor, since).
 * 2. Intervals of one actor do not overlap: the earlier one's `upto` is below the later one's `since`.
 * 3. 1 <= since <= upto <= MAX_STAMP, and the actor is a u32.
 *
 * With one counter per actor, a node that lost data (a replaced disk, a restored backup) would claim to have seen its
 * own lost writes (Riak's issue 679). Here such a node starts a new interval above its lineage floor, the timestamp
 * below which it may have lost writes.
 */
import { MAX_STAMP, type Dot } from './dot.ts';

export interface StampInterval {
  readonly actor: number;
  readonly since: number;
  readonly upto: number;
}

export type VersionVector = readonly StampInterval[];

export function vectorCoversDot(vector: VersionVector, dot: Dot): boolean {
  for (const entry of vector) {
    if (entry.actor === dot.actor && entry.since <= dot.stamp && dot.stamp <= entry.upto) return true;
  }
  return false;
}

/** Returns a vector that covers every write that either input covers. Overlapping intervals are merged. */
export function unionVectors(a: VersionVector, b: VersionVector): VersionVector {
  if (a.length === 0) return b;
  if (b.length === 0) return a;
  const sorted = [...a, ...b].sort(compareStampIntervals);
  const result: StampInterval[] = [];
  for (const next of sorted) {
    const last = result.at(-1);
    if (last !== undefined && last.actor === next.actor && next.since <= last.upto) {
      if (next.upto > last.upto) result[result.length - 1] = { ...last, upto: next.upto };
    } else {
      result.push(next);
    }
  }
  return result;
}

/**
 * Returns the version vector after the node `actor` writes at the timestamp `stamp`. `stamp` must exceed every
 * timestamp in the vector.
 *
 * For each node, the vector holds intervals of timestamps in which all of that node's writes have been seen. A write
 * normally extends its node's newest interval. However, the node may have lost its writes from before the timestamp
 * `lineageFloor`. If the newest interval ends before `lineageFloor`, extending it would claim that those writes were
 * seen, so a new interval is started instead.
 */
export function advanceVector(
  vector: VersionVector,
  actor: number,
  stamp: number,
  lineageFloor: number,
): VersionVector {
  const result = vector.slice();
  let at = 0;
  while (at < result.length && (result[at] as StampInterval).actor <= actor) at += 1;
  const own = result[at - 1];
  if (own !== undefined && own.actor === actor && own.upto >= lineageFloor) {
    result[at - 1] = { actor, since: own.since, upto: stamp };
  } else {
    result.splice(at, 0, { actor, since: stamp, upto: stamp });
  }
  return result;
}

/** Returns the highest timestamp that the vector covers, or 0 for an empty vector. */
export function highestStamp(vector: VersionVector): number {
  let highest = 0;
  for (const entry of vector) if (entry.upto > highest) highest = entry.upto;
  return highest;
}

export function compareStampIntervals(a: StampInterval, b: StampInterval): number {
  return a.actor - b.actor || a.since - b.since;
}

/** Validates a decoded vector. Returns a description of the problem, or `undefined` if it is valid. */
export function findVectorInvariantViolation(vector: VersionVector): string | undefined {
  let before: StampInterval | undefined;
  for (const entry of vector) {
    if (!(entry.since >= 1 && entry.since <= entry.upto && entry.upto <= MAX_STAMP))
      return 'a version vector interval has invalid bounds';
    if (before !== undefined) {
      if (entry.actor < before.actor) return 'the node ids of a version vector are not in order';
      if (entry.actor === before.actor && entry.since <= before.upto)
        return 'a version vector is invalid: two counter intervals of one node overlap';
    }
    before = entry;
  }
  return undefined;
}
