/** Buckets as they go into the id of a cluster. */
import { DEFAULT_BUCKETS, type Bucket } from '@torc/node/bucket';

/** What differs from the defaults, in one form; empty when nothing does. */
export function bucketText(buckets: readonly Bucket[]): string {
  return buckets
    .filter(
      ({ name, db, conflict }) => name !== DEFAULT_BUCKETS[db]?.name || conflict !== DEFAULT_BUCKETS[db]?.conflict,
    )
    .map(({ name, db, conflict }) => `${name}@${db}:${conflict}`)
    .join(',');
}
