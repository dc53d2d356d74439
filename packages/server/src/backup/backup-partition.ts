/**
 * The units in which a backup is taken. A *backup partition* (a *share* in JSON) is one partition of a ring, or all of
 * a standalone node. No transaction or script spans two of them, so a snapshot of each never has half of one.
 */
import type { TorcNode } from '@torc/node/node';
import { HASH_RING_POSITION_COUNT } from './digest-list.ts';

export interface BackupPartition {
  readonly databases: readonly number[];
  /** The first and the last ring position. */
  readonly first: number;
  readonly last: number;
}

/** `partition` is ignored on a standalone node. For an unused partition, the result has no databases. */
export function backupPartitionOf({ buckets, member }: TorcNode, partition: number): BackupPartition {
  if (member === undefined)
    return { databases: buckets.map(({ db }) => db), first: 0, last: HASH_RING_POSITION_COUNT - 1 };
  const { partitions } = member.leaders;
  const { bits, index } = partitions.shareOf(partition);
  const width = HASH_RING_POSITION_COUNT / 2 ** bits;
  const first = index * width;
  const databases = partitions.databases.filter((db) => partitions.at(db, first) === partition);
  return { databases: databases.sort((a, b) => a - b), first, last: first + width - 1 };
}

/** Equal backup partitions have equal names. */
export function backupPartitionName({ databases, first, last }: BackupPartition): string {
  return `${databases.join()}:${first}-${last}`;
}
