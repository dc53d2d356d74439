/**
 * The acceptor of the Paxos-style protocol that decides each next topology. Every member runs an acceptor, but only the
 * votes of the members that the topology lists as voters count.
 *
 * 1. It votes only on the successor of its own newest topology. Each request includes the proposer's current topology.
 *    If that is newer, the acceptor adopts it first. If it is older, the acceptor replies with its own.
 * 2. It promises each term at most once, and persists the promise before replying. It then rejects proposals with a
 *    lower term.
 * 3. A vote includes the last accepted proposal, so a proposer learns of everything that its voters have accepted.
 */
import { compareTerms, NO_TERM, type Term } from '../replication/term.ts';
import type { Topology } from '../topology/topology.ts';
import type { AgreementHost } from './host.ts';
import type { AgreementReply, AgreementRequest, Proposal, Vote } from './messages.ts';

export const NO_VOTE: Vote = { promised: NO_TERM, accepted: undefined };

export class Voter {
  readonly #host: AgreementHost;
  readonly #forgetsPromises: boolean;
  readonly #acceptsLowerTerms: boolean;
  readonly #votesInTwoGroups: boolean;
  #vote: Vote;
  /**
   * A promise chain that makes requests run one at a time. Otherwise a request could start while another is still
   * waiting for its disk write.
   */
  #queue: Promise<unknown> = Promise.resolve();

  /** `saved` is the vote that was read from disk. */
  constructor(host: AgreementHost, saved: Vote) {
    this.#host = host;
    this.#vote = saved;
    this.#forgetsPromises = host.probe.planted('topology-vote-not-durable');
    this.#acceptsLowerTerms = host.probe.planted('topology-lower-term-accepted');
    this.#votesInTwoGroups = host.probe.planted('topology-voter-in-two-groups');
  }

  /**
   * Handles a proposer's request. Resolves to `undefined`, meaning that no reply is sent, if a disk write fails. It
   * also sends no reply until this node has established whether its own disk was lost or restored from an old copy.
   */
  serve(from: number, request: AgreementRequest): Promise<AgreementReply | undefined> {
    return this.#runExclusively(() => this.#serve(from, request));
  }

  /**
   * Applies this node's own proposal after a quorum has accepted it, unless this node has meanwhile promised a higher
   * term to another proposer.
   *
   * Recovery from lost voters depends on that exception. Once all members have promised a term to a new proposer, none
   * of them may apply a topology from a lower term that the new proposer has not seen.
   */
  commit({ term, document }: Proposal): Promise<boolean> {
    return this.#runExclusively(async () => !this.#isSuperseded(term) && this.#host.adopt(document));
  }

  #isSuperseded(term: Term): boolean {
    const { promised } = this.#vote;
    return promised.placement === term.placement && compareTerms(promised, term) > 0;
  }

  #runExclusively<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#queue.then(work);
    this.#queue = turn;
    return turn;
  }

  async #serve(from: number, request: AgreementRequest): Promise<AgreementReply | undefined> {
    const host = this.#host;
    if (!(await host.adopt(request.base))) return undefined;
    const document = host.topology();
    const staysInOldGroup = this.#votesInTwoGroups && document.voters.join() !== request.base.voters.join();
    if (document.epoch > request.base.epoch && !staysInOldGroup) return { type: 'newer', document };
    const trust = host.trustWith(from);
    if (trust === undefined) return undefined;
    const before = this.#voteOn(request.base);
    const vote = this.#voteAfter(before, request);
    if (vote !== undefined && vote !== before) {
      if (!this.#forgetsPromises && !(await host.saveVote(vote))) return undefined;
      this.#vote = vote;
    }
    const isTrusted = trust === 'trusted' && host.trustWith(from) === 'trusted';
    const { promised, accepted } = vote ?? before;
    // Do not echo the proposal to its proposer, because it may be large.
    const told = request.type === 'propose' ? undefined : accepted;
    return { type: 'vote', isGranted: vote !== undefined, isTrusted, promised, accepted: told };
  }

  #voteOn({ epoch }: Topology): Vote {
    return this.#vote.promised.placement === epoch ? this.#vote : NO_VOTE;
  }

  /** Returns the vote after applying the request, or `undefined` if the request is rejected. */
  #voteAfter(vote: Vote, request: AgreementRequest): Vote | undefined {
    if (request.type === 'ask') return vote;
    const { term } = request;
    const order = compareTerms(term, vote.promised);
    // Grant a prepare request only for a term strictly higher than the promised one. If an equal term were granted, a
    // proposer that had lost its state could propose two different topologies in the same term.
    if (request.type === 'claim') return order > 0 ? { ...vote, promised: term } : undefined;
    if (order < 0 && !this.#acceptsLowerTerms) return undefined;
    return { promised: term, accepted: { term, document: request.document } };
  }
}
