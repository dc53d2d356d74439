/**
 * Prunes version vectors, as a last resort against unbounded growth. A vector is pruned only when its key is written.
 *
 * Each entry of a vector is an interval of timestamps. While there are more than 50 entries, the oldest are removed,
 * provided that they are older than 24 h and cover none of the record's current versions. Pruning can make a superseded
 * version look concurrent again (a false sibling), but can never make an unseen version look seen.
 *
 * Record digests exclude the vector (`hash.ts`). Otherwise a pruned and an unpruned replica would look different and
 * would repair each other forever (riak_kv#1864).
 */
import { vectorCoversDot, type VersionVector } from './version-vector.ts';
import { HYBRID_CLOCK_STAMPS_PER_MS } from './dot.ts';
import type { Sibling } from './record.ts';

export const VECTOR_PRUNE_THRESHOLD_ENTRIES = 50;
export const VECTOR_PRUNE_MIN_AGE_MS: number = 24 * 3600 * 1000;

export function pruneVector(vector: VersionVector, siblings: readonly Sibling[], now: number): VersionVector {
  if (vector.length <= VECTOR_PRUNE_THRESHOLD_ENTRIES) return vector;
  const limit = now - VECTOR_PRUNE_MIN_AGE_MS * HYBRID_CLOCK_STAMPS_PER_MS;
  const candidates = vector
    .filter((entry) => entry.upto < limit && !siblings.some((sibling) => vectorCoversDot([entry], sibling.dot)))
    .sort((a, b) => a.upto - b.upto)
    .slice(0, vector.length - VECTOR_PRUNE_THRESHOLD_ENTRIES);
  return candidates.length === 0 ? vector : vector.filter((entry) => !candidates.includes(entry));
}
