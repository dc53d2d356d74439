/**
 * Hashes each partition's records that were written by an older release without leader-based replication. Replicas with
 * the same hash have the same records, so they need not exchange them when the first leader is elected.
 */
import { DamageError } from '@torc/base/errors';
import { hash32 } from '@torc/base/hash';
import { isAbsent } from '@torc/storage/absent-record';
import { RecordWalk } from '@torc/node/store/record-walk';
import { keyRangeOfBucket } from '@torc/storage/key';
import type { Engine } from '@torc/storage/engine';
import type { Cursor } from '@torc/storage/cursor';
import type { Partitions } from '../partitions.ts';

/** The number of records that are hashed before yielding to the event loop. */
const PAUSE_EVERY = 256;

const LOW_SEED = 0x6f6c6400;
const HIGH_SEED = 0x6f6c6401;

/** The hash value used for a partition without records. It is not 0, because 0 means that the hash is unknown. */
const NONE = 1;

/**
 * A content hash for each partition's records. Each is the sum of the hashes of the individual records, so the order of
 * the records does not matter.
 */
export class LegacyRecordHashes {
  readonly #low = new Map<number, number>();
  readonly #high = new Map<number, number>();

  add(partition: number, { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd }: Cursor): void {
    if (isAbsent(recordBytes, recordStart)) return;
    const low = hash32(recordBytes, recordStart, recordEnd, hash32(keyBytes, keyStart, keyEnd, LOW_SEED));
    const high = hash32(recordBytes, recordStart, recordEnd, hash32(keyBytes, keyStart, keyEnd, HIGH_SEED));
    this.#low.set(partition, ((this.#low.get(partition) ?? 0) + low) >>> 0);
    this.#high.set(partition, ((this.#high.get(partition) ?? 0) + high) >>> 0);
  }

  baseOf(partition: number): number {
    const low = this.#low.get(partition) ?? 0;
    const high = (this.#high.get(partition) ?? 0) >>> 12;
    return NONE + high * 2 ** 32 + low;
  }
}

/** Hashes all client records in the background. Resolves to `undefined` if some are damaged. */
export async function hashLegacyRecords(
  engine: Engine,
  partitions: Partitions,
): Promise<LegacyRecordHashes | undefined> {
  const records = new LegacyRecordHashes();
  // Replicas that have freed different flushed records must not count as equal, or the rest would never be freed.
  const snapshot = engine.snapshots.take().withHiddenRecords();
  try {
    let count = 0;
    for (const bucket of partitions.buckets) {
      const walk = new RecordWalk(engine, snapshot, keyRangeOfBucket(bucket));
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        const partition = partitions.at(bucket, walk.key.position);
        if (partition !== undefined) records.add(partition, walk.cursor);
        count += 1;
        if (count % PAUSE_EVERY === 0) await engine.pause();
      }
    }
    return records;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return undefined;
  } finally {
    snapshot.close();
  }
}
