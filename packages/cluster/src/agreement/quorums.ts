/** Whose votes decide the successor of a document, and what a leader reads from the votes. */
import { compareTerms, NO_TERM, type Term } from '../replication/term.ts';
import type { Topology } from '../topology/topology.ts';
import type { Proposal, VoteReply } from './messages.ts';

/** By actor. */
export type Votes = ReadonlyMap<number, VoteReply>;

export interface Quorum {
  /** The members that are asked. */
  readonly actors: readonly number[];
  isMet(votes: Votes): boolean;
}

/** A majority of all voters, counted among those that `counts`: by default those that trust their disks. */
export function majorityOf(
  { voters }: Topology,
  counts: (vote: VoteReply) => boolean = ({ isTrusted }) => isTrusted,
): Quorum {
  return {
    actors: voters,
    isMet: (votes) => 2 * countOf(voters, votes, (vote) => vote.isGranted && counts(vote)) > voters.length,
  };
}

/** Each of these members, whatever its disk. */
export function allOf(actors: readonly number[]): Quorum {
  return { actors, isMet: (votes) => actors.every((actor) => votes.get(actor)?.isGranted === true) };
}

/** Whether so many voters doubt their disks that the others are no majority, even when all of them answer. */
export function isMajorityLost({ voters }: Topology, votes: Votes): boolean {
  return 2 * countOf(voters, votes, ({ isTrusted }) => !isTrusted) >= voters.length;
}

export function highestPromise(votes: Votes): Term {
  const promises = [...votes.values()].map(({ promised }) => promised);
  return promises.reduce((highest, term) => (compareTerms(term, highest) > 0 ? term : highest), NO_TERM);
}

/** The accepted proposal of the highest term. It is the only one that may have been committed. */
export function openProposal(votes: Votes): Proposal | undefined {
  const proposals = [...votes.values()].flatMap(({ accepted }) => accepted ?? []);
  return proposals.sort((a, b) => compareTerms(a.term, b.term)).at(-1);
}

function countOf(actors: readonly number[], votes: Votes, counts: (vote: VoteReply) => boolean): number {
  return [...votes].filter(([actor, vote]) => actors.includes(actor) && counts(vote)).length;
}
