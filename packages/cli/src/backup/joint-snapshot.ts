/** The client's side of a joint snapshot: the snapshots of all shares of a ring. */
import type { BackupPlanPartition, JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { type NodeConnections, retryOnTransientBackupError, type Words } from './node-connections.ts';

/** Takes a joint snapshot, keeps it alive on all its nodes while `work` runs, and frees it. */
export async function withJointSnapshot<T>(
  link: NodeConnections,
  work: (joint: JointSnapshotPlan) => Promise<T>,
): Promise<T> {
  const joint = await retryOnTransientBackupError(() => link.takeJointSnapshot());
  const onePerNode = [...new Map(joint.shares.map((share) => [share.snapshot, share])).values()];
  const timers = onePerNode.map((share) => link.keepAlive(wordsFor(link, 'KEEP', share), share));
  try {
    return await work(joint);
  } finally {
    for (const timer of timers) clearInterval(timer);
    await Promise.all(onePerNode.map((share) => link.releaseSnapshot(share, wordsFor(link, 'CLOSE', share))));
  }
}

function wordsFor(
  { command }: NodeConnections,
  subcommand: string,
  { databases, first, snapshot = '' }: BackupPlanPartition,
): Words {
  return [command, subcommand, String(databases[0]), String(first), snapshot];
}
