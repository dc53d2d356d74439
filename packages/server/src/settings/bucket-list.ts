/**
 * Parses `--bucket`, which configures databases (also called buckets). `db1:siblings` gives the database named `db1`
 * the conflict rule `siblings`. `carts@3:siblings` gives database 3 the name `carts` and that rule. Other databases
 * keep their defaults.
 */
import { bucketsWithDefaults, DEFAULT_BUCKETS, type Bucket } from '@torc/node/bucket';
import { PeerListError } from './peer-list.ts';

const ENTRY = /^([^:@,]+)(?:@(\d{1,2}))?:(siblings|latest)$/;

/**
 * Returns the settings of all sixteen databases, with defaults for those that `text` omits. Throws a `PeerListError` if
 * `text` is invalid.
 */
export function parseBucketList(text: string): readonly Bucket[] {
  const buckets = bucketsWithDefaults(text.split(',').map(parseBucket));
  if (typeof buckets === 'string') throw new PeerListError(buckets);
  return buckets;
}

function parseBucket(text: string): Bucket {
  const [, name = '', number, rule] = ENTRY.exec(text.trim()) ?? [];
  const db = number === undefined ? DEFAULT_BUCKETS.find((bucket) => bucket.name === name)?.db : Number(number);
  if (rule === undefined || db === undefined) {
    throw new PeerListError(
      `invalid bucket "${text}": use db1:siblings for database 1, or carts@3:siblings for database 3 named carts`,
    );
  }
  return { name, db, conflict: rule === 'siblings' ? 'siblings' : 'latest' };
}
