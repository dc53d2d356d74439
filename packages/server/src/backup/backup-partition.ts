/** The units in which a backup is copied. A *backup partition* is a *share* in JSON and in `@torc/ring`. */
import { type BackupShare, backupShareOf } from '@torc/ring/backup/backup-share';
import { memberOf } from '@torc/control/member';
import type { TorcNode } from '@torc/node/node';
import { HASH_RING_POSITION_COUNT } from './digest-list.ts';

export { backupShareName as backupPartitionName, shareContains } from '@torc/ring/backup/backup-share';

export type BackupPartition = BackupShare;

/** `partition` is ignored on a standalone node. For an unused partition, the result has no databases. */
export function backupPartitionOf(node: TorcNode, partition: number): BackupPartition {
  const member = memberOf(node);
  if (member !== undefined) return backupShareOf(member.leaders.partitions, partition);
  return { databases: node.buckets.map(({ db }) => db), first: 0, last: HASH_RING_POSITION_COUNT - 1 };
}
