/**
 * The majority for decisions of the whole ring that are not stored in the topology, such as Sentinel's master. A member
 * has a vote for each of its replicas (`docs/internals/majorities.md`).
 *
 * 1. Any two majorities of one placement share a member.
 * 2. Members that have a majority in every partition also have a majority of the ring.
 */
import { countedRows } from '../placement/fault-tolerance.ts';
import type { Topology } from '../topology/topology.ts';

/** The number of votes by actor. A member without votes may be absent. */
export type VoteCounts = ReadonlyMap<number, number>;

export function votesByReplicas(topology: Pick<Topology, 'classes'>): VoteCounts {
  const votes = new Map<number, number>();
  for (const row of countedRows(topology)) for (const actor of row) votes.set(actor, (votes.get(actor) ?? 0) + 1);
  return votes;
}

export function oneVoteEach(actors: readonly number[]): VoteCounts {
  return new Map(actors.map((actor) => [actor, 1]));
}

/** Whether the members that `isIncluded` selects have more than half of the votes. */
export function isMajority(votes: VoteCounts, isIncluded: (actor: number) => boolean): boolean {
  let lead = 0;
  for (const [actor, count] of votes) lead += isIncluded(actor) ? count : -count;
  return lead > 0;
}

/** The fewest members that can form a majority. */
export function smallestMajorityOf(votes: VoteCounts): number {
  const included = new Set<number>();
  for (const [actor] of [...votes].sort(([, a], [, b]) => b - a)) {
    included.add(actor);
    if (isMajority(votes, (one) => included.has(one))) break;
  }
  return included.size;
}
