/** Applies the application's bucket options to the default buckets, and looks buckets up. */
import { TorcError } from '@torc/client/api/errors';
import { checkOptions, type KnownOptions } from '@torc/client/api/options';
import { bucketsWithDefaults, type Bucket } from '@torc/node/bucket';
import { invalidOption } from './option-checks.ts';

export interface BucketOptions {
  /** The name for `bucket(name)`: 1 to 64 printable characters. */
  readonly name: string;
  /** The Redis database number, 0 to 15. The number identifies the bucket's data; the name is only a label. */
  readonly db: number;
  /** How reads treat concurrent writes: `latest` returns the newest value, and `siblings` returns all of them. */
  readonly conflict: 'latest' | 'siblings';
}

const BUCKET_OPTIONS: KnownOptions<BucketOptions> = { name: 'string', db: 'number', conflict: 'string' };

/**
 * Returns the default buckets (`default` and `db1` to `db15`). An entry of `given` replaces the default bucket with the
 * same database number.
 */
export function resolveBucketOptions(given: readonly BucketOptions[]): readonly Bucket[] {
  for (const bucket of given) checkOptions('an entry of buckets', bucket, BUCKET_OPTIONS);
  if (given.some(({ conflict }: BucketOptions) => !['latest', 'siblings'].includes(conflict ?? 'latest')))
    throw invalidOption('conflict of a bucket', 'latest or siblings');
  const buckets = bucketsWithDefaults(given);
  if (typeof buckets === 'string') throw new TorcError('invalid', buckets);
  return buckets;
}

/** Returns the bucket (database) with this name or number. Throws `invalid` if there is none. */
export function requireBucket(buckets: readonly Bucket[], name: string | number): Bucket {
  const bucket = buckets.find((one) => one.name === name || one.db === name);
  if (bucket !== undefined) return bucket;
  throw new TorcError(
    'invalid',
    `there is no bucket ${JSON.stringify(name)}; the buckets are ${buckets.map((one) => one.name).join(', ')}`,
  );
}
