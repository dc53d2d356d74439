/** Chooses how a majority of the ring is counted. */
import { usesReplicaVotes } from '@torc/cluster/quorum/replica-votes-label';
import { oneVoteEach, type RingVotes } from '@torc/cluster/quorum/ring-majority';
import type { Member } from '@torc/cluster/topology/topology';
import type { PickNodeDependencies } from '../shared-parts.ts';

/**
 * Returns a function that gives the current votes. A majority always needs most replicas, because the other side of a
 * network partition may have set the label `ring-votes`, or fenced this side. Without the label it also needs most of
 * the `voters`, because release 0.5 then counts only those.
 */
export function ringVoteCounter({
  probe,
  ring,
}: PickNodeDependencies<'probe' | 'ring'>): (voters?: readonly Member[]) => RingVotes {
  const ignoresReplicas = probe.planted('ring-majority-ignores-replicas');
  return (voters = ring.topology.members) => {
    if (usesReplicaVotes(ring.topology)) return [ring.votesByReplicas];
    const byMembers = oneVoteEach(voters.map(({ actor }) => actor));
    return ignoresReplicas ? [byMembers] : [byMembers, ring.votesByReplicas];
  };
}
