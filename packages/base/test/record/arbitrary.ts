/**
 * Generates records for property tests. They satisfy the invariants of `record.ts`, and use few node ids and timestamps
 * so that different records overlap.
 */
import { unionVectors, type VersionVector } from '@torc/base/record/version-vector';
import { compareSiblings, type Sibling, type TorcRecord } from '@torc/base/record/record';
import * as fc from 'fast-check';

const interval = fc
  .tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 12 }), fc.integer({ min: 0, max: 4 }))
  .map(([actor, since, length]) => ({ actor, since, upto: since + length }));

export const anyVector: fc.Arbitrary<VersionVector> = fc
  .array(interval, { maxLength: 5 })
  .map((intervals) => intervals.reduce<VersionVector>((vector, entry) => unionVectors(vector, [entry]), []));

/** Derives a sibling from its node id and timestamp alone, so that the same write always has the same content. */
export function siblingOf(actor: number, stamp: number): Sibling {
  const seed = actor * 31 + stamp;
  const tombstone = seed % 5 === 0;
  return {
    dot: { actor, stamp },
    value: tombstone ? new Uint8Array(0) : Uint8Array.from({ length: seed % 7 }, (_, i) => seed + i),
    ...(tombstone ? { tombstone: true as const } : {}),
    ...(seed % 3 === 0 ? { expiresAtMs: 1000 + seed } : {}),
    ...(seed % 4 === 0 ? { id: Uint8Array.of(seed % 8, 1) } : {}),
    ...(seed % 8 === 0 ? { firstStamp: Math.max(1, stamp - 2) } : {}),
  };
}

export const anyRecord: fc.Arbitrary<TorcRecord> = fc
  .tuple(
    anyVector,
    fc.array(fc.tuple(fc.integer({ min: 1, max: 3 }), fc.integer({ min: 1, max: 16 })), { minLength: 1, maxLength: 4 }),
  )
  .map(([vector, dots]) => {
    const siblings = new Map(dots.map(([actor, stamp]) => [`${actor}@${stamp}`, siblingOf(actor, stamp)]));
    let covering = vector;
    for (const { dot } of siblings.values()) {
      covering = unionVectors(covering, [{ actor: dot.actor, since: dot.stamp, upto: dot.stamp }]);
    }
    return { vector: covering, siblings: [...siblings.values()].sort(compareSiblings) };
  });
