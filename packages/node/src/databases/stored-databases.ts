/** Measures what one node stores in each database. It reads nothing from disk. */
import { estimateRangeBytes } from '@torc/storage/compaction/range-size';
import type { Engine } from '@torc/storage/engine';
import { collectionPageBucketOf } from '@torc/storage/key';
import type { NodeDatabaseStats } from '@torc/wire/peer/database-messages';
import { keyRangeOfBucket } from '../store/ranges.ts';

export function storedDatabaseSize(engine: Engine, db: number): NodeDatabaseStats {
  const { runs } = engine.parts.versionSet.current;
  const bytes = Math.round(
    estimateRangeBytes(runs, keyRangeOfBucket(db)) +
      estimateRangeBytes(runs, keyRangeOfBucket(collectionPageBucketOf(db))),
  );
  return { db, keys: engine.valueCount(db), pages: engine.valueCount(collectionPageBucketOf(db)), bytes };
}
