/** Chooses how a majority of the ring is counted. */
import { usesReplicaVotes } from '@torc/cluster/quorum/replica-votes-label';
import { oneVoteEach, type VoteCounts } from '@torc/cluster/quorum/ring-majority';
import type { Member } from '@torc/cluster/topology/topology';
import type { PickNodeDependencies } from '../shared-parts.ts';

/** Counts by replicas if the topology enables that, and otherwise one vote per voter. */
export function ringVotesOf(
  { ring }: PickNodeDependencies<'ring'>,
  voters: readonly Member[] = ring.topology.members,
): VoteCounts {
  return usesReplicaVotes(ring.topology) ? ring.votesByReplicas : oneVoteEach(voters.map(({ actor }) => actor));
}
