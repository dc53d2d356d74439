/** The replicas of a partition that are up, by this node's failure detector, and have their data. */
import { isMet, majorityOf } from '@torc/cluster/quorum/demand';
import type { PlacedReplica } from '@torc/cluster/topology/topology';
import type { Needs } from '../shared-parts.ts';

type View = Needs<'ring' | 'peers'>;

/** Their actors, this node's included. A replica that is rebuilding does not count. */
export function reachableReplicas({ peers, ring }: View, replicas: readonly PlacedReplica[]): number[] {
  return replicas
    .filter(({ actor, rebuilding }) => !rebuilding && (actor === ring.actor || !peers.isDown(actor)))
    .map(({ actor }) => actor);
}

/** Unlike `Routes.hasMajority`, this leaves out replicas that are rebuilding: they can be reached, but do not vote. */
export function canElect(view: View, replicas: readonly PlacedReplica[]): boolean {
  const counted = replicas.filter((replica) => replica.counted).map(({ actor }) => actor);
  return isMet(majorityOf(counted), reachableReplicas(view, replicas));
}
