/** Measures what one node stores in each database. */
import { DamageError } from '@torc/base/errors';
import { RangeScan } from '@torc/ring/replication/replica-store/record-scan';
import { estimateRangeBytes, estimateSmallRangeBytes } from '@torc/storage/compaction/range-size';
import type { Engine } from '@torc/storage/engine';
import { bucketsOfDatabase, dataBucketsOf, keyRangeOfBucket } from '@torc/storage/key';
import { type BucketSize, estimateBucketSizes } from '@torc/storage/memtable/bucket-sizes';
import type { NodeDatabaseStats } from '@torc/wire/peer/database-messages';

/**
 * A database's size is that of its part of the tables, plus the uncompressed writes that are not in a table yet. This
 * reads nothing from disk.
 */
export function storedDatabaseSizes(engine: Engine, databases: readonly number[]): NodeDatabaseStats[] {
  const { active, frozen } = engine.parts.memtables;
  const memtables = [active, ...frozen].map(({ memtable }) => estimateBucketSizes(memtable));
  return databases.map((db) => {
    const keys = engine.keyCount(db);
    // A database with an intent is not empty: a renamed key may exist only there. Neither is one with a pending flush
    // or a feed.
    const records = sumOf(bucketsOfDatabase(db), (bucket) => engine.valueCount(bucket));
    const bytes =
      keys === 0
        ? tableBytesOfDatabase(engine, db)
        : sumOf(dataBucketsOf(db), (bucket) => bucketBytes(engine, bucket, memtables));
    return { db, keys, pages: records - keys, bytes };
  });
}

/**
 * Whether this node stores any record of the database, including a tombstone. It may read from disk synchronously, and
 * returns true if it meets a damaged block.
 */
export function storesAnyRecordOf(engine: Engine, db: number): boolean {
  try {
    return bucketsOfDatabase(db)
      .map(keyRangeOfBucket)
      .some((range) => new RangeScan(engine, [range], true).begin(range));
  } catch (error) {
    if (error instanceof DamageError) return true;
    throw error;
  }
}

export function tableBytesOfDatabase(engine: Engine, db: number): number {
  const { runs } = engine.parts.versionSet.current;
  return Math.round(sumOf(dataBucketsOf(db), (bucket) => estimateRangeBytes(runs, keyRangeOfBucket(bucket))));
}

/**
 * Divides all of a node's `storedBytes` among its databases. The bytes that their sizes leave out are divided by the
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

function bucketBytes(engine: Engine, bucket: number, memtables: readonly ReadonlyMap<number, BucketSize>[]): number {
  const { runs } = engine.parts.versionSet.current;
  const unflushed = memtables.flatMap((sizes) => sizes.get(bucket) ?? []);
  const flushedCount = Math.max(0, engine.valueCount(bucket) - sumOf(unflushed, ({ keys }) => keys));
  const tableBytes = estimateRangeBytes(runs, keyRangeOfBucket(bucket)) || estimateSmallRangeBytes(runs, flushedCount);
  return Math.round(tableBytes + sumOf(unflushed, ({ bytes }) => bytes));
}

function sumOf<T>(items: readonly T[], amountOf: (item: T) => number): number {
  return items.reduce((sum, item) => sum + amountOf(item), 0);
}
