/** Decides whether an operator has to appoint new voters for a ring, and which members they would be. */
import { pickOddNumberOfVoters } from '../topology/edits.ts';
import { usesTopologyVoting, type Topology } from '../topology/topology.ts';
import { majorityQuorum, type Votes } from './quorums.ts';

export interface VoterRecoveryPlan {
  /** The topology that was current when the members were polled for this plan. */
  readonly base: Topology;
  /**
   * Whether the voters can and must be replaced.
   * - `needless`: the ring can still change its topology.
   * - `possible`: new voters are needed and can be appointed.
   * - `impossible`: every reachable member has lost its disk or was restored from an outdated copy.
   */
  readonly verdict: 'needless' | 'possible' | 'impossible';
  /** The numeric ids of the members that did not reply, in ascending order. */
  readonly silent: readonly number[];
  /** The members that replied, but whose disks were lost or restored from an outdated copy. */
  readonly doubtful: readonly number[];
  /** The voters after a recovery. */
  readonly voters: readonly number[];
}

/** Plans the replacement of lost voters. `asked` has the pre-vote replies of all reachable members. */
export function planVoterRecovery(base: Topology, asked: Votes): VoterRecoveryPlan {
  const actors = base.members.map(({ actor }) => actor);
  const silent = actors.filter((actor) => !asked.has(actor));
  const doubtful = actors.filter((actor) => asked.get(actor)?.isTrusted === false);
  const voters = pickOddNumberOfVoters(actors.filter((actor) => asked.get(actor)?.isTrusted === true));
  const works =
    silent.length === 0 || (usesTopologyVoting(base) ? majorityQuorum(base).isMet(asked) : hasAuthority(base, asked));
  const verdict = works ? 'needless' : voters.length > 0 ? 'possible' : 'impossible';
  return { base, verdict, silent, doubtful, voters };
}

/**
 * Whether a ring that was created by an older release can still change its topology. Such a ring does not vote on
 * topologies. Instead, the first node in `voters` creates each topology, and a majority of the members confirms it. The
 * ring therefore needs a reply from that node, with an intact disk, and replies from a majority of the members.
 */
function hasAuthority({ voters: [first = 0], members }: Topology, asked: Votes): boolean {
  return asked.get(first)?.isTrusted === true && 2 * asked.size > members.length;
}
