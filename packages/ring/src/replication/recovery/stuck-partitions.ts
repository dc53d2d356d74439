/** Finds the partitions that cannot elect a leader, from the replica reports of all members. */
import {
  planPartitionRecovery,
  PARTITION_RECOVERY_STEPS,
  type PartitionRecoveryStep,
} from '@torc/cluster/replication/recovery-plan';
import type { PartitionReplicaReport } from './replica-recovery.ts';

export interface StuckPartition {
  readonly placementClass: string;
  readonly partition: number;
  /** The names of the members that still have a complete replica of the partition. `lost` lists those that do not. */
  readonly left: readonly string[];
  readonly lost: readonly string[];
  /** The recovery step, and the members on which it must be run. */
  readonly step: PartitionRecoveryStep;
  readonly at: readonly string[];
}

export function parsePartitionRecoveryStep(name: string): PartitionRecoveryStep | undefined {
  return PARTITION_RECOVERY_STEPS.find((step) => step === name.toLowerCase());
}

/** Returns the partitions that cannot elect a leader. `reports` must map every member's name to its replica states. */
export function stuckPartitions(reports: ReadonlyMap<string, readonly PartitionReplicaReport[]>): StuckPartition[] {
  const all = [...reports].flatMap(([node, own]) => own.map((report) => ({ ...report, node })));
  const partitions = Map.groupBy(all, ({ partition, placementClass }) => `${partition} ${placementClass}`);
  const stuck = [...partitions.values()].flatMap((replicas) => {
    const plan = planPartitionRecovery(replicas);
    if (plan === undefined) return [];
    const { placementClass, partition } = replicas[0] as PartitionReplicaReport;
    const lost = namesOf(replicas.filter((replica) => !plan.left.includes(replica)));
    return [{ placementClass, partition, left: namesOf(plan.left), lost, step: plan.step, at: namesOf(plan.at) }];
  });
  return stuck.sort((a, b) => a.partition - b.partition);
}

function namesOf(replicas: readonly { readonly node: string }[]): string[] {
  return replicas.map(({ node }) => node);
}
