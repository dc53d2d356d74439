/** Which replicas of a partition this node can reach, by its failure detector. */
import type { Seat } from '@torc/cluster/topology/topology';
import type { Peers } from './peers.ts';
import type { RingView } from '../membership/ring-view.ts';

interface View {
  readonly ring: RingView;
  readonly peers: Peers;
}

/** Their actors, this node's included. A replica that is rebuilding does not count. */
export function reachableReplicas({ peers, ring }: View, replicas: readonly Seat[]): number[] {
  return replicas
    .filter(({ actor, filling }) => !filling && (actor === ring.actor || !peers.isDown(actor)))
    .map(({ actor }) => actor);
}

export function hasMajority(view: View, replicas: readonly Seat[]): boolean {
  const counted = replicas.filter((replica) => replica.counted);
  return 2 * reachableReplicas(view, counted).length > counted.length;
}
