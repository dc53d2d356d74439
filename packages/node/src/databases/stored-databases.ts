/** Measures what one node stores in each database. It reads nothing from disk. */
import { bytesWithin } from '@torc/storage/compaction/spread';
import type { Engine } from '@torc/storage/engine';
import { pageBucketOf } from '@torc/storage/key';
import type { StoredDatabase } from '@torc/wire/peer/database-messages';
import { bucketRange } from '../store/ranges.ts';

export function storedDatabase(engine: Engine, db: number): StoredDatabase {
  const { runs } = engine.parts.shelf.current;
  const bytes = Math.round(bytesWithin(runs, bucketRange(db)) + bytesWithin(runs, bucketRange(pageBucketOf(db))));
  return { db, keys: engine.valueCount(db), pages: engine.valueCount(pageBucketOf(db)), bytes };
}
