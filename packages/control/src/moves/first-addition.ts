/**
 * Validates adding nodes to a standalone node before the ring is created, so that a rejection leaves the standalone
 * node unchanged.
 */
import { planMemberChange, type DiskUsage } from '@torc/cluster/moves/change-plan';
import { additionOf } from '@torc/cluster/moves/requests';
import type { NewMember } from '@torc/cluster/topology/edits';
import { firstTopology } from '@torc/ring/membership/first-topology';
import type { ReplicationFactor } from '@torc/ring/membership/initial-replicas';
import {
  type MemberChangePlan,
  type JoiningNode,
  type RefusedTopologyChange,
  catchTopologyError,
} from '@torc/ring/membership/change-results';

/** Plans the addition of `joiners` to a hypothetical ring that consists of `founder` only. */
export function planAddingNodesToStandalone(
  founder: NewMember & DiskUsage,
  joiners: readonly (JoiningNode & Pick<DiskUsage, 'freeBytes'>)[],
  replicas?: ReplicationFactor,
): Promise<MemberChangePlan | RefusedTopologyChange> {
  return catchTopologyError(() => {
    const { id, host, rack, dc, weight, storedBytes, freeBytes } = founder;
    const diskUsages = new Map<string, DiskUsage>([
      [id, { storedBytes, freeBytes }],
      ...joiners.map((one) => [one.id, { storedBytes: 0, freeBytes: one.freeBytes }] as const),
    ]);
    const topology = firstTopology('planned', [{ id, host, rack, dc, weight }], { replicas });
    return Promise.resolve(planMemberChange(topology, additionOf(joiners), diskUsages));
  });
}
