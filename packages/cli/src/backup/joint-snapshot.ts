/** The client's side of a joint snapshot: the snapshots of all shares of a store. */
import type { BackupPlanPartition, JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { type NodeConnections, retryOnTransientBackupError, type Words } from './node-connections.ts';

/** Keeps a joint snapshot alive on all its nodes, until each of its users has released it. */
export class KeptSnapshot {
  readonly plan: JointSnapshotPlan;
  readonly #link: NodeConnections;
  readonly #onePerNode: readonly BackupPlanPartition[];
  readonly #timers: readonly NodeJS.Timeout[];
  #userCount = 1;

  constructor(link: NodeConnections, plan: JointSnapshotPlan) {
    this.plan = plan;
    this.#link = link;
    this.#onePerNode = [...new Map(plan.shares.map((share) => [share.snapshot, share])).values()];
    this.#timers = this.#onePerNode.map((share) => link.keepAlive(wordsFor(link, 'KEEP', share), share));
  }

  retain(): this {
    this.#userCount += 1;
    return this;
  }

  async release(): Promise<void> {
    this.#userCount -= 1;
    if (this.#userCount > 0) return;
    const link = this.#link;
    for (const timer of this.#timers) clearInterval(timer);
    await Promise.all(this.#onePerNode.map((share) => link.releaseSnapshot(share, wordsFor(link, 'CLOSE', share))));
  }
}

/** Takes a joint snapshot, keeps it while `work` runs, and frees it. */
export async function withJointSnapshot<T>(
  link: NodeConnections,
  work: (joint: JointSnapshotPlan) => Promise<T>,
): Promise<T> {
  const kept = new KeptSnapshot(link, await retryOnTransientBackupError(() => link.takeJointSnapshot()));
  try {
    return await work(kept.plan);
  } finally {
    await kept.release();
  }
}

function wordsFor(
  { command }: NodeConnections,
  subcommand: string,
  { databases, first, snapshot = '' }: BackupPlanPartition,
): Words {
  return [command, subcommand, String(databases[0]), String(first), snapshot];
}
