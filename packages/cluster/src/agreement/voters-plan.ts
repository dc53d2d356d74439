/** Whether a ring needs new voters by an operator's word, and which it would get. */
import { votersAmong } from '../topology/edits.ts';
import { isAgreed, type Topology } from '../topology/topology.ts';
import { majorityOf, type Votes } from './quorums.ts';

export interface VotersPlan {
  /** The document that the members were asked about. */
  readonly base: Topology;
  /** `needless`: the ring can change its topology. `impossible`: no member that answers trusts its disk. */
  readonly verdict: 'needless' | 'possible' | 'impossible';
  /** Actors, ascending. */
  readonly silent: readonly number[];
  /** The members that answer, and whose disks are lost or old copies. */
  readonly doubtful: readonly number[];
  /** The voters after a recovery. */
  readonly voters: readonly number[];
}

/** `asked`: the answers of all members that gave one. */
export function planVoters(base: Topology, asked: Votes): VotersPlan {
  const actors = base.members.map(({ actor }) => actor);
  const silent = actors.filter((actor) => !asked.has(actor));
  const doubtful = actors.filter((actor) => asked.get(actor)?.isTrusted === false);
  const voters = votersAmong(actors.filter((actor) => asked.get(actor)?.isTrusted === true));
  const works = silent.length === 0 || (isAgreed(base) ? majorityOf(base).isMet(asked) : hasAuthority(base, asked));
  const verdict = works ? 'needless' : voters.length > 0 ? 'possible' : 'impossible';
  return { base, verdict, silent, doubtful, voters };
}

/** Before the voters have taken over, the first one makes the documents, and a majority of the members confirms them. */
function hasAuthority({ voters: [first = 0], members }: Topology, asked: Votes): boolean {
  return asked.get(first)?.isTrusted === true && 2 * asked.size > members.length;
}
