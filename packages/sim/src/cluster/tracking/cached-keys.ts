/** The keys of the workload on client-side caching. Every fourth is a hash, of which one field is used. */
import type { SimRandom } from '../../random.ts';

export const CACHED_KEY_PREFIX = 'cached:';

const FIELD = 'f';

/** The `n`-th key. It has a hash tag, so a script can read it while declaring another key of the same slot. */
export function cachedKey(n: number): string {
  return `${CACHED_KEY_PREFIX}{${n}}${n % 4 === 0 ? 'hash' : 'string'}`;
}

export function isHashKey(key: string): boolean {
  return key.endsWith('hash');
}

export function readCommand(key: string): string[] {
  return isHashKey(key) ? ['HGET', key, FIELD] : ['GET', key];
}

/** Returns a write, a deletion, or a command that makes the value expire within `maxTtlMs`. */
export function randomWriteCommand(random: SimRandom, key: string, value: string, maxTtlMs: number): string[] {
  const ttlMs = String(1 + random.below(maxTtlMs));
  const kind = random.below(10);
  if (kind === 0) return ['DEL', key];
  // The second field outlives the first, so that the key does not expire with it.
  if (isHashKey(key))
    return kind < 3 ? ['HPEXPIRE', key, ttlMs, 'FIELDS', '1', FIELD] : ['HSET', key, FIELD, value, 'g', ''];
  if (kind === 1) return ['APPEND', key, value];
  return kind === 2 ? ['SET', key, value, 'PX', ttlMs] : ['SET', key, value];
}
