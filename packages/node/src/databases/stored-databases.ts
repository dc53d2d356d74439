/** Measures what one node stores in each database. It reads nothing from disk. */
import { estimateRangeBytes } from '@torc/storage/compaction/range-size';
import type { Engine } from '@torc/storage/engine';
import { collectionPageBucketOf } from '@torc/storage/key';
import type { StoredDatabase } from '@torc/wire/peer/database-messages';
import { bucketRange } from '../store/ranges.ts';

export function storedDatabaseSize(engine: Engine, db: number): StoredDatabase {
  const { runs } = engine.parts.versionSet.current;
  const bytes = Math.round(
    estimateRangeBytes(runs, bucketRange(db)) + estimateRangeBytes(runs, bucketRange(collectionPageBucketOf(db))),
  );
  return { db, keys: engine.valueCount(db), pages: engine.valueCount(collectionPageBucketOf(db)), bytes };
}
