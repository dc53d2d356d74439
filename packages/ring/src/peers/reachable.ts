/** Finds the replicas of a partition that have their data and are up according to this node's failure detector. */
import { isQuorumMet, majorityOf } from '@torc/cluster/quorum/requirements';
import type { PlacedReplica } from '@torc/cluster/topology/topology';
import type { PickNodeDependencies } from '../shared-parts.ts';

type View = PickNodeDependencies<'ring' | 'peers'>;

/**
 * Returns the numeric ids of the reachable replicas' nodes, including this node. Replicas that are being rebuilt are
 * excluded.
 */
export function reachableReplicas({ peers, ring }: View, replicas: readonly PlacedReplica[]): number[] {
  return replicas
    .filter(({ actor, rebuilding }) => !rebuilding && (actor === ring.actor || !peers.isDown(actor)))
    .map(({ actor }) => actor);
}

/**
 * Whether a majority can vote. Unlike `PartitionRoutingTable.hasMajority`, this excludes reachable replicas that are
 * being rebuilt.
 */
export function canElectLeader(view: View, replicas: readonly PlacedReplica[]): boolean {
  const counted = replicas.filter((replica) => replica.counted).map(({ actor }) => actor);
  return isQuorumMet(majorityOf(counted), reachableReplicas(view, replicas));
}
