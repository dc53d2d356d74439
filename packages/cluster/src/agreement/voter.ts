/**
 * A member's part in deciding the successor of a document. Every member runs one; the document says whose votes count.
 *
 * 1. It votes only on the successor of its own newest document. It adopts a newer base first, and answers an older one
 *    with its document.
 * 2. It promises a term once, and durably before it says so. From then on it accepts no proposal of a lower term.
 * 3. A vote carries the proposal that it accepted last, so no leader is behind its voters.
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
  /** One request after the other, since each waits for the disk. */
  #turn: Promise<unknown> = Promise.resolve();

  /** `saved` is the vote on the disk. */
  constructor(host: AgreementHost, saved: Vote) {
    this.#host = host;
    this.#vote = saved;
    this.#forgetsPromises = host.probe.planted('topology-vote-not-durable');
    this.#acceptsLowerTerms = host.probe.planted('topology-lower-term-accepted');
    this.#votesInTwoGroups = host.probe.planted('topology-voter-in-two-groups');
  }

  /** Undefined: it does not know yet whether its disk is trusted, or the disk refuses to write. */
  serve(from: number, request: AgreementRequest): Promise<AgreementReply | undefined> {
    return this.#inTurn(() => this.#serve(from, request));
  }

  /**
   * Uses a proposal of this node that a quorum has accepted, unless the node has promised a higher term since. A leader
   * that hears from every member relies on that: no document comes into use behind its back.
   */
  commit({ term, document }: Proposal): Promise<boolean> {
    return this.#inTurn(async () => !this.#isOutbid(term) && this.#host.adopt(document));
  }

  #isOutbid(term: Term): boolean {
    const { promised } = this.#vote;
    return promised.placement === term.placement && compareTerms(promised, term) > 0;
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const turn = this.#turn.then(work);
    this.#turn = turn;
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
    const vote = this.#granted(before, request);
    if (vote !== undefined && vote !== before) {
      if (!this.#forgetsPromises && !(await host.saveVote(vote))) return undefined;
      this.#vote = vote;
    }
    const isTrusted = trust === 'trusted' && host.trustWith(from) === 'trusted';
    const { promised, accepted } = vote ?? before;
    // The proposer knows its proposal, which may be long.
    const told = request.type === 'propose' ? undefined : accepted;
    return { type: 'vote', isGranted: vote !== undefined, isTrusted, promised, accepted: told };
  }

  #voteOn({ epoch }: Topology): Vote {
    return this.#vote.promised.placement === epoch ? this.#vote : NO_VOTE;
  }

  /** The vote after the request. Undefined: it is refused. */
  #granted(vote: Vote, request: AgreementRequest): Vote | undefined {
    if (request.type === 'ask') return vote;
    const { term } = request;
    const order = compareTerms(term, vote.promised);
    // Not even the same term twice: its node may have forgotten what it proposed there.
    if (request.type === 'claim') return order > 0 ? { ...vote, promised: term } : undefined;
    if (order < 0 && !this.#acceptsLowerTerms) return undefined;
    return { promised: term, accepted: { term, document: request.document } };
  }
}
