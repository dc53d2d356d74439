/**
 * Validates adding a node to a standalone node before the ring is created, so that a rejection leaves the standalone
 * node unchanged.
 */
import { planMemberChange, type DiskUsage } from '@torc/cluster/moves/change-plan';
import type { NewMember } from '@torc/cluster/topology/edits';
import { firstTopology } from '../membership/first-topology.ts';
import type { ReplicationFactor } from '../membership/initial-replicas.ts';
import {
  type MemberChangePlan,
  type JoiningNode,
  type RefusedTopologyChange,
  catchTopologyError,
} from '../membership/change-results.ts';

/** Plans the addition of `joiner` to a hypothetical ring that consists of `founder` only. */
export function planAddingNodeToStandalone(
  founder: NewMember & DiskUsage,
  joiner: JoiningNode & Pick<DiskUsage, 'freeBytes'>,
  replicas?: ReplicationFactor,
): Promise<MemberChangePlan | RefusedTopologyChange> {
  return catchTopologyError(() => {
    const { id, host, rack, dc, weight, storedBytes, freeBytes } = founder;
    const { freeBytes: joinerFreeBytes, ...node } = joiner;
    const diskUsages = new Map<string, DiskUsage>([
      [id, { storedBytes, freeBytes }],
      [node.id, { storedBytes: 0, freeBytes: joinerFreeBytes }],
    ]);
    const topology = firstTopology('planned', [{ id, host, rack, dc, weight }], { replicas });
    return Promise.resolve(planMemberChange(topology, { kind: 'add', node }, diskUsages));
  });
}
