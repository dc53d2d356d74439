/**
 * Defines a bucket: Torc's term for a database, a named keyspace with its own conflict rule. Redis's `SELECT n` picks
 * one by number.
 */
import type { ConflictRule } from '@torc/base/record/visibility';

export interface Bucket {
  readonly name: string;
  /** The u16 prefix of every key in the bucket. It is also the Redis database number. */
  readonly db: number;
  readonly conflict: ConflictRule;
}

/** The default databases: sixteen of them, each with a single value per key, as Redis clients expect. */
export const DEFAULT_BUCKETS: readonly Bucket[] = Array.from({ length: 16 }, (_, db) => ({
  name: db === 0 ? 'default' : `db${db}`,
  db,
  conflict: 'latest' as const,
}));

/**
 * Returns the default databases, with those in `given` replacing the ones of the same number. Returns an error message
 * if the result is invalid.
 */
export function bucketsWithDefaults(given: readonly Bucket[]): readonly Bucket[] | string {
  for (const { name, db } of given) {
    if (!/^[!-~]{1,64}$/.test(name) || !DEFAULT_BUCKETS.some((bucket) => bucket.db === db)) {
      return 'a bucket (database) must have a name of 1 to 64 printable characters and a number from 0 to 15';
    }
  }
  const buckets = DEFAULT_BUCKETS.map((bucket) => given.find(({ db }) => db === bucket.db) ?? bucket);
  const isTwice = given.some(({ db }, at) => given.findIndex((other) => other.db === db) !== at);
  if (isTwice || new Set(buckets.map(({ name }) => name)).size < buckets.length) {
    return 'bucket names and numbers must be unique';
  }
  return buckets.map(({ name, db, conflict }) => ({ name, db, conflict }));
}
