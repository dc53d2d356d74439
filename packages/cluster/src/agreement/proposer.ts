/**
 * The proposer of the Paxos-style protocol by which members agree on the next topology. At most one topology is decided
 * in each term. See `docs/internals/topology.md`.
 *
 * 1. The voters listed in a committed topology decide its successor in three rounds: `ask` (pre-vote), `claim`
 *    (prepare) and `propose` (accept).
 * 2. If voters have already accepted proposals, the proposer first commits the latest of those, because that topology
 *    may already be in use.
 * 3. A voter that lost its disk is not counted, because it may have forgotten its votes. It counts again once it has
 *    applied a topology proposed after the loss. From then on, the forgotten votes concern only past decisions.
 * 4. If a majority of the voters lost their disks, all members must take part in the decision. The lost disks may have
 *    recorded epochs, replica set versions and terms that no other node knows. The new topology therefore increases
 *    these numbers far enough to skip them.
 */
import { termAfter } from '../replication/term.ts';
import { setVoters, advanceTopologyEpochBy } from '../topology/edits.ts';
import { withHistoryEntry } from '../topology/history.ts';
import { memberOf, type Topology } from '../topology/topology.ts';
import type { AgreementHost } from './host.ts';
import type { AgreementReply, AgreementRequest, VoteReply } from './messages.ts';
import {
  unanimousQuorum,
  highestPromise,
  isMajorityLost,
  majorityQuorum,
  latestAcceptedProposal,
  type Quorum,
  type Votes,
} from './quorums.ts';
import { planVoterRecovery, type VoterRecoveryPlan } from './voter-recovery.ts';
import type { Voter } from './voter.ts';

/** Timeout for one round of votes. */
const ROUND_MS = 1000;
const MAX_ATTEMPTS = 8;
/**
 * A proposer that lost to a higher term waits before retrying, so that the winner can finish. The wait is random, and
 * at most this value times the number of attempts.
 */
const BACKOFF_MS = 50;
/**
 * The number of topology epochs to skip when recovering from the loss of most voters. The lost voters may have
 * committed epochs that no survivor has seen; the assumption is that there are fewer than this many.
 */
export const EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS = 1000;

/**
 * Returns the next topology, or `undefined` for no change. It may run several times, so it must have no side effects.
 */
export type TopologyChange = (now: Topology) => Topology | undefined;

/**
 * The outcome of one attempt to commit a topology change. The outcome `again` means that the change was not sent to any
 * voter, so the attempt can safely be repeated.
 */
type Outcome = 'agreed' | 'failed' | 'again' | 'outbid';

interface Election {
  readonly base: Topology;
  readonly quorum: Quorum;
  /** The replies to the pre-vote (`ask`) round. */
  readonly asked: Votes;
  /**
   * Set only when the next topology is decided without a majority of the voters. The text gives the reason, and is
   * recorded in the topology history. In such a decision, the new topology's epoch is increased enough to skip any
   * epochs that the missing voters may have used.
   */
  readonly skipReason?: string;
}

export class Proposer {
  readonly #host: AgreementHost;
  readonly #voter: Voter;
  readonly #countsLostDisks: boolean;
  readonly #ignoresProposals: boolean;
  readonly #commitsEarly: boolean;
  readonly #epochSkip: number;
  /** Serializes proposals. */
  #queue: Promise<unknown> = Promise.resolve();

  constructor(host: AgreementHost, voter: Voter) {
    this.#host = host;
    this.#voter = voter;
    this.#countsLostDisks = host.probe.planted('topology-lost-disk-votes');
    this.#ignoresProposals = host.probe.planted('topology-open-proposal-ignored');
    this.#commitsEarly = host.probe.planted('topology-used-before-majority');
    this.#epochSkip = host.probe.planted('topology-lost-epochs-reused') ? 0 : EPOCHS_SKIPPED_AFTER_MAJORITY_LOSS;
  }

  /**
   * Applies `change` to the newest committed topology. Resolves to `true` once the result is committed and in use on
   * this node; after `false` it may still be committed later. Rejects if `change` throws.
   */
  propose(change: TopologyChange, deadlineMs: number): Promise<boolean> {
    return this.#withRetries(deadlineMs, () => this.#attempt(change));
  }

  /**
   * Polls all members and returns the plan for replacing lost voters that `recover` would carry out. Returns
   * `undefined` if the topology changed during every attempt.
   */
  async plan(): Promise<VoterRecoveryPlan | undefined> {
    for (let attempt = 0; attempt < MAX_ATTEMPTS; attempt += 1) {
      const base = this.#host.topology();
      const asked = await this.#collectVotes({ type: 'ask', base }, unanimousQuorum(actorsOf(base)));
      if (asked !== undefined) return planVoterRecovery(base, asked);
    }
    return undefined;
  }

  /**
   * Appoints new topology voters without the consent of a majority of the current voters. `gone` lists the members that
   * the caller believes to be unreachable; the call fails if the actual list differs. A topology change that only those
   * members know of is lost.
   */
  recover(gone: readonly number[], deadlineMs: number): Promise<boolean> {
    return this.#withRetries(deadlineMs, async () => {
      const base = this.#host.topology();
      const asked = await this.#collectVotes({ type: 'ask', base }, unanimousQuorum(actorsOf(base)));
      if (asked === undefined) return 'again';
      const plan = planVoterRecovery(base, asked);
      if (plan.verdict !== 'possible' || plan.silent.join() !== gone.join()) return 'failed';
      const election = {
        base,
        asked,
        quorum: unanimousQuorum([...asked.keys()]),
        skipReason: 'an operator replaced lost voters',
      };
      return this.#prepareAndAccept(election, (now) => setVoters(now, plan.voters));
    });
  }

  #withRetries(deadlineMs: number, attempt: () => Promise<Outcome>): Promise<boolean> {
    const { clock, random } = this.#host;
    const turn = this.#queue.then(async () => {
      for (let count = 1; count <= MAX_ATTEMPTS && clock.monotonicMs() < deadlineMs; count += 1) {
        const outcome = await attempt();
        if (outcome === 'agreed' || outcome === 'failed') return outcome === 'agreed';
        if (outcome === 'again') continue;
        await new Promise<void>((resolve) => void clock.setTimer(random.below(count * BACKOFF_MS), resolve));
      }
      return false;
    });
    this.#queue = Promise.allSettled([turn]);
    return turn;
  }

  async #attempt(change: TopologyChange): Promise<Outcome> {
    const base = this.#host.topology();
    const majority = this.#countsLostDisks ? majorityQuorum(base, () => true) : majorityQuorum(base);
    const voters = await this.#collectVotes({ type: 'ask', base }, majority);
    if (voters === undefined) return 'again';
    if (majority.isMet(voters)) return this.#prepareAndAccept({ base, quorum: majority, asked: voters }, change);
    if (!isMajorityLost(base, voters)) return 'failed';
    const quorum = unanimousQuorum(actorsOf(base));
    const asked = await this.#collectVotes({ type: 'ask', base }, quorum);
    if (asked === undefined) return 'again';
    if (!quorum.isMet(asked)) return 'failed';
    return this.#prepareAndAccept({ base, quorum, asked, skipReason: 'most voters lost their disks' }, change);
  }

  async #prepareAndAccept({ base, quorum, asked, skipReason }: Election, change: TopologyChange): Promise<Outcome> {
    const { actor, probe } = this.#host;
    if (latestAcceptedProposal(asked) === undefined && change(base) === undefined) return 'agreed';
    const after = termAfter(highestPromise(asked), base.epoch, actor);
    const term = skipReason === undefined ? after : { ...after, count: after.count + this.#epochSkip };
    const votes = await this.#collectVotes({ type: 'claim', base, term }, quorum);
    if (votes === undefined) return 'again';
    if (!quorum.isMet(votes)) return [...votes.values()].every(({ isGranted }) => isGranted) ? 'failed' : 'outbid';
    const open = this.#ignoresProposals ? undefined : latestAcceptedProposal(votes)?.document;
    const finishes = open !== undefined && skipReason === undefined;
    const document = finishes ? open : this.#nextTopology(open ?? base, change, skipReason);
    if (document === undefined) return 'agreed';
    if (finishes) probe.reached('topology: open proposal');
    if (skipReason !== undefined) probe.reached('topology: leap');
    const accepted = await this.#collectVotes({ type: 'propose', base, term, document }, quorum);
    const isAccepted = accepted !== undefined && (quorum.isMet(accepted) || this.#commitsEarly);
    const isCommitted = isAccepted && (await this.#voter.commit({ term, document }));
    if (finishes) return isCommitted ? 'again' : 'outbid';
    // Do not retry after a failure. Voters may have accepted this proposal, so another proposer may still commit it,
    // and a retry would apply the change twice.
    return isCommitted ? 'agreed' : 'failed';
  }

  #nextTopology(last: Topology, change: TopologyChange, skipReason: string | undefined): Topology | undefined {
    const { actor, clock } = this.#host;
    const from = skipReason === undefined ? last : advanceTopologyEpochBy(last, this.#epochSkip);
    const next = change(from) ?? from;
    if (next === last) return undefined;
    const by = memberOf(last, actor)?.id ?? String(actor);
    return withHistoryEntry(last, next, { by, wallMs: clock.wallMs(), reason: skipReason });
  }

  /**
   * Collects votes until the quorum is met or all requests have ended. Returns `undefined` if a voter has a newer
   * topology than the one that the request builds on.
   */
  async #collectVotes(request: AgreementRequest, quorum: Quorum): Promise<Votes | undefined> {
    const deadlineMs = this.#host.clock.monotonicMs() + ROUND_MS;
    const votes = new Map<number, VoteReply>();
    const waiting = new Map(
      quorum.actors.map((actor) => [actor, this.#ask(actor, request, deadlineMs).then((reply) => ({ actor, reply }))]),
    );
    while (waiting.size > 0 && !quorum.isMet(votes)) {
      const { actor, reply } = await Promise.race(waiting.values());
      waiting.delete(actor);
      if (reply?.type === 'newer') {
        await this.#host.adopt(reply.document);
        return undefined;
      }
      // After a restart, this node compares its stored state with what each member remembers of it, to detect a disk
      // that was restored from an outdated copy. Ignore a member's vote until that comparison with the member is done.
      if (reply !== undefined && this.#host.trustWith(actor) !== undefined) votes.set(actor, reply);
    }
    return votes;
  }

  #ask(actor: number, request: AgreementRequest, deadlineMs: number): Promise<AgreementReply | undefined> {
    const host = this.#host;
    return actor === host.actor ? this.#voter.serve(actor, request) : host.ask(actor, request, deadlineMs);
  }
}

function actorsOf({ members }: Topology): number[] {
  return members.map(({ actor }) => actor);
}
