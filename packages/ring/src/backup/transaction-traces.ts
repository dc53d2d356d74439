/** Decides whether a partition may be copied without a joint snapshot. */
import type { Engine } from '@torc/storage/engine';
import { isTransactionBucket, readBucketFromKeyPrefix } from '@torc/storage/key';
import type { Partitions } from '../replication/partitions.ts';
import { forEachRecordSync } from '../replication/replica-store/record-scan.ts';

/**
 * Whether a command across slots may have written to the partition. A leader may not know yet that the ring allows such
 * commands, but each leaves an intent, a commit record or the tombstone of one. It blocks on the disk.
 */
export function mayHaveRunTransactions(engine: Engine, partitions: Partitions, partition: number): boolean {
  if (partitions.allowsTransactions) return true;
  const ranges = partitions
    .rangesOf(partition)
    .filter(({ from }) => isTransactionBucket(readBucketFromKeyPrefix(from, 0)));
  let hasRecords = false;
  if (ranges.length > 0) forEachRecordSync(engine, ranges, () => void (hasRecords = true));
  return hasRecords;
}
