/** The quorums of the topology agreement, and functions that evaluate a set of votes. */
import { compareTerms, NO_TERM, type Term } from '../replication/term.ts';
import type { Topology } from '../topology/topology.ts';
import type { Proposal, VoteReply } from './messages.ts';

/** Vote replies by the voter's numeric node id. */
export type Votes = ReadonlyMap<number, VoteReply>;

export interface Quorum {
  /** The members to send the request to. */
  readonly actors: readonly number[];
  isMet(votes: Votes): boolean;
}

/**
 * Returns a quorum that requires a majority of all voters. Only votes for which `counts` returns true are counted: by
 * default, those of voters whose disks were not lost or restored from an old copy.
 */
export function majorityQuorum(
  { voters }: Topology,
  counts: (vote: VoteReply) => boolean = ({ isTrusted }) => isTrusted,
): Quorum {
  return {
    actors: voters,
    isMet: (votes) => 2 * countOf(voters, votes, (vote) => vote.isGranted && counts(vote)) > voters.length,
  };
}

/**
 * Returns a quorum that is met only if every listed member grants its vote. Votes of members that have lost their disks
 * count too.
 */
export function unanimousQuorum(actors: readonly number[]): Quorum {
  return { actors, isMet: (votes) => actors.every((actor) => votes.get(actor)?.isGranted === true) };
}

/**
 * Whether so many voters have lost or outdated disks that the others cannot form a majority, even if all of them reply.
 */
export function isMajorityLost({ voters }: Topology, votes: Votes): boolean {
  return 2 * countOf(voters, votes, ({ isTrusted }) => !isTrusted) >= voters.length;
}

export function highestPromise(votes: Votes): Term {
  const promises = [...votes.values()].map(({ promised }) => promised);
  return promises.reduce((highest, term) => (compareTerms(term, highest) > 0 ? term : highest), NO_TERM);
}

/** Returns the accepted proposal with the highest term, which is the only one that may have been committed. */
export function latestAcceptedProposal(votes: Votes): Proposal | undefined {
  const proposals = [...votes.values()].flatMap(({ accepted }) => accepted ?? []);
  return proposals.sort((a, b) => compareTerms(a.term, b.term)).at(-1);
}

function countOf(actors: readonly number[], votes: Votes, counts: (vote: VoteReply) => boolean): number {
  return [...votes].filter(([actor, vote]) => actors.includes(actor) && counts(vote)).length;
}
