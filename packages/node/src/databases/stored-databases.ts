/** Measures what one node stores in each database. It reads nothing from disk. */
import { estimateRangeBytes } from '@torc/storage/compaction/range-size';
import type { Engine } from '@torc/storage/engine';
import { collectionPageBucketOf, flushMarkBucketOf, transactionBucketOf } from '@torc/storage/key';
import { estimateBucketBytes } from '@torc/storage/memtable/bucket-sizes';
import type { NodeDatabaseStats } from '@torc/wire/peer/database-messages';
import { keyRangeOfBucket } from '../store/ranges.ts';

export function storedDatabaseSize(engine: Engine, db: number): NodeDatabaseStats {
  const { runs } = engine.parts.versionSet.current;
  const bytes = Math.round(
    estimateRangeBytes(runs, keyRangeOfBucket(db)) +
      estimateRangeBytes(runs, keyRangeOfBucket(collectionPageBucketOf(db))),
  );
  const keys = engine.keyCount(db);
  // A database with an intent is not empty: a renamed key may exist only there. Neither is one with a pending flush.
  const buckets = [db, collectionPageBucketOf(db), transactionBucketOf(db), flushMarkBucketOf(db)];
  const records = buckets.reduce((sum, bucket) => sum + engine.valueCount(bucket), 0);
  return { db, keys, pages: records - keys, bytes };
}

/**
 * Divides all of a node's `storedBytes` among its databases. The bytes that are not in tables yet are divided by the
 * number of records, so a database without records gets none.
 */
export function bytesByDatabase(stored: readonly NodeDatabaseStats[], storedBytes: number): Map<number, number> {
  const restBytes = Math.max(0, storedBytes - stored.reduce((sum, { bytes }) => sum + bytes, 0));
  const recordCount = Math.max(
    1,
    stored.reduce((sum, { keys, pages }) => sum + keys + pages, 0),
  );
  return new Map(stored.map(({ db, keys, pages, bytes }) => [db, bytes + (restBytes * (keys + pages)) / recordCount]));
}

export interface UnflushedDatabaseSize {
  readonly db: number;
  /** All keys of the database on this node, whether or not they are flushed. */
  readonly keys: number;
  /** The uncompressed size of the writes that are not in a table yet. */
  readonly bytes: number;
}

/** Estimates what `storedDatabaseSize` leaves out. Databases without keys are omitted. */
export function unflushedDatabaseSizes(engine: Engine, databases: readonly number[]): UnflushedDatabaseSize[] {
  const { active, frozen } = engine.parts.memtables;
  const sizes = [active, ...frozen].map(({ memtable }) => estimateBucketBytes(memtable));
  const bytesOf = (bucket: number): number => sizes.reduce((sum, one) => sum + (one.get(bucket) ?? 0), 0);
  return databases
    .map((db) => ({ db, keys: engine.keyCount(db), bytes: bytesOf(db) + bytesOf(collectionPageBucketOf(db)) }))
    .filter(({ keys }) => keys > 0);
}
