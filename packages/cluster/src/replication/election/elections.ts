/**
 * Who leads: asking for votes, giving them, and the first moment of a term.
 *
 * 1. A node asks first whether a majority would vote for it, and disturbs nobody if not (Raft's PreVote). Then it promises the term to itself, then it claims.
 * 2. No vote for a copy that is behind the voter's. The voter says so, and claims itself.
 * 3. No vote while another leader may still count on this one: not before its lease has run out, or the leader has given it back.
 * 4. A promise is durable before the vote leaves.
 * 5. A replica that has lost its copy has no vote, except as one of two: then the other has all that was committed.
 * 6. An idle leader has no leases, and a node that returns must not depose it. Asked for a vote, the leader sends a frame,
 *    and its followers wait for that frame before they say yes.
 */
import type { ProtocolContext } from '../protocol-context.ts';
import type { Follower } from '../follower/follower.ts';
import type { IncomingStream } from '../follower/incoming-stream.ts';
import type { Leader } from '../leader/leader.ts';
import { positionOf } from '../marks.ts';
import {
  type Ballot,
  type VoteRequest,
  type RefusalReason,
  type VoteRefusal,
  STOPPING,
  type Vote,
} from '../messages.ts';
import { comparePositions } from '../position.ts';
import type { Replica } from '../replica.ts';
import { compareTerms, type Term, termAfter } from '../term.ts';

export class Elections {
  readonly #context: ProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  /** Leaders that another replica has doubted: the lease that they had then, and until when they may renew it. */
  readonly #doubted = new WeakMap<IncomingStream, { readonly leaseEndMs: number; readonly untilMs: number }>();
  /** The last claim or question of each partition that came before its placement did. */
  readonly #early = new Map<number, { readonly from: number; readonly startElection: VoteRequest }>();

  constructor(context: ProtocolContext, leader: Leader, follower: Follower) {
    this.#context = context;
    this.#leader = leader;
    this.#follower = follower;
  }

  onBallot(from: number, ballot: Ballot): void {
    for (const request of ballot.voteRequests) this.#onVoteRequest(from, request);
    for (const vote of ballot.votes) this.#onVote(from, vote);
    for (const refusal of ballot.refusals) this.#onRefusal(from, refusal);
  }

  /** The replica has a new placement. A claim that was too early for it is answered now, as if it had been slow. */
  onPlacement({ partition, placement }: Replica): void {
    const early = this.#early.get(partition);
    this.#early.delete(partition);
    if (early?.startElection.term.placement === placement.number) this.#onVoteRequest(early.from, early.startElection);
  }

  /** `stalledMs`: so long this node stood still. Answers may be waiting to be read. */
  tick(stalledMs: number): void {
    if (!this.#context.mayLackLeaders) return;
    this.#context.mayLackLeaders = false;
    for (const replica of this.#context.replicas.values()) {
      const { role } = replica;
      if (role.kind === 'leader' || role.kind === 'follower') continue;
      this.#context.mayLackLeaders = true;
      if (this.#context.nowMs - stalledMs < role.dueMs) continue;
      const { leaseMs } = this.#context.options;
      const dueMs = this.#context.nowMs + leaseMs * (2 + replica.rank(this.#context.node));
      replica.role = { kind: 'leaderless', dueMs };
      // A full, quiesced or damaged replica leads only if no other does.
      const { avoided, conditions, isDamaged, node } = this.#context;
      const isUnwanted = conditions.has(node) || avoided.has(node) || isDamaged(replica.partition);
      const isUnfit = replica.majority > 1 && isUnwanted;
      replica.hasYielded = isUnfit && !replica.hasYielded;
      if (!replica.hasYielded) this.startPreVote(replica);
    }
  }

  /** Would a majority vote for this node? Also asked while a leader is followed that has fallen silent. */
  startPreVote(replica: Replica): void {
    const { node, nowMs } = this.#context;
    const waitMs = this.#leaseLeftMs(replica, node);
    if (!this.#isEligible(replica)) return;
    if (waitMs > 0) {
      // Each further replica waits one lease longer, so that two rarely claim at once.
      const turnMs = this.#context.options.leaseMs * replica.electionOrder(node);
      if (replica.role.kind === 'leaderless') replica.role.dueMs = nowMs + waitMs + turnMs;
      return;
    }
    if (replica.votesNeeded === 1) return this.startElection(replica, undefined);
    const term = this.#nextTerm(replica);
    replica.preVote = { term, votes: new Set([node]) };
    this.#requestVotes(replica, term, true, undefined);
  }

  /** `released`: the leader of this term has stopped, and wants this node to lead. */
  startElection(replica: Replica, released: Term | undefined): void {
    const { leaseMs } = this.#context.options;
    replica.preVote = undefined;
    if (!this.#isEligible(replica)) return;
    const term = this.#nextTerm(replica);
    this.#follower.promise(replica, term);
    const dueMs = this.#context.nowMs + this.#context.electionMs(replica) + leaseMs * replica.rank(this.#context.node);
    replica.role = { kind: 'candidate', term, votes: new Map(), dueMs };
    this.#requestVotes(replica, term, false, released);
  }

  #requestVotes(replica: Replica, term: Term, isPreVote: boolean, released: Term | undefined): void {
    const { node, outbox } = this.#context;
    const request: VoteRequest = {
      partition: replica.partition,
      term,
      position: positionOf(replica.copy),
      isPreVote,
      released,
    };
    for (const { node: other, counts } of replica.placement.replicas)
      if (counts && other !== node) outbox.requestVote(other, request);
    // Its own vote counts when its own promise is durable.
    if (!isPreVote) outbox.vote(node, this.#voteFor(replica, request));
  }

  #onVoteRequest(from: number, request: VoteRequest): void {
    const { outbox, probe, replicas } = this.#context;
    const { partition, term, isPreVote } = request;
    const replica = replicas.get(partition);
    if (!isPreVote) replica?.observeTerm(term);
    const stickyMs = isPreVote && replica?.placement.number === term.placement ? this.#stickinessMs(replica, from) : 0;
    const reason = stickyMs > 0 ? 'lease' : this.#refusalReason(from, request, replica);
    if (replica !== undefined && reason === undefined) {
      if (!isPreVote) this.#follower.promise(replica, term);
      outbox.vote(from, this.#voteFor(replica, request));
      return;
    }
    const refusal: VoteRefusal = {
      partition,
      term,
      reason: reason ?? 'cannot',
      promised: replica?.promised ?? term,
      placement: replica?.placement.number ?? 0,
      waitMs: replica === undefined ? 0 : Math.max(stickyMs, this.#leaseLeftMs(replica, from)),
    };
    outbox.refuse(from, refusal);
    if (term.placement > refusal.placement) this.#early.set(partition, { from, startElection: request });
    if (replica === undefined || reason !== 'ahead') return;
    probe.reached('leader: a voter was ahead');
    if (replica.role.kind === 'leaderless') replica.role.dueMs = this.#context.nowMs;
    // Its leader may be gone without a word, and the claimant cannot take over.
    else if (replica.role.kind === 'follower') this.startPreVote(replica);
  }

  /** Rule 6: how much longer the present leader has to show that it leads. */
  #stickinessMs({ preVote, role }: Replica, candidate: number): number {
    const { flaws, nowMs, options, timeouts } = this.#context;
    if (flaws.leaseIgnored) return 0;
    if (role.kind === 'leader') {
      // If no majority acknowledges the frame, the leader steps down.
      if (role.state.waits.length === 0) this.#leader.wait(role.state, this.#leader.confirm(role.state), () => {});
      return options.leaseMs;
    }
    if (role.kind !== 'follower' || role.incoming.from === candidate || preVote !== undefined) return 0;
    const { leaseEndMs } = role.incoming;
    if (nowMs < leaseEndMs) return leaseEndMs - nowMs;
    let doubt = this.#doubted.get(role.incoming);
    if (doubt?.leaseEndMs !== leaseEndMs) doubt = { leaseEndMs, untilMs: nowMs + options.leaseMs + timeouts.extraMs };
    this.#doubted.set(role.incoming, doubt);
    return Math.max(doubt.untilMs - nowMs, 0);
  }

  /** Why this node does not vote for a claim. */
  #refusalReason(from: number, request: VoteRequest, replica: Replica | undefined): RefusalReason | undefined {
    const { flaws, node } = this.#context;
    if (replica === undefined || replica.placement.number !== request.term.placement) return 'placement';
    const { state } = replica.copy;
    const isPair = replica.placement.replicas.filter(({ counts }) => counts).length === 2;
    if (!replica.counts(node) || (state === 'empty' && !isPair && !flaws.lostDiskVotes)) return 'cannot';
    if (replica.placement.isUnanimous === true && state === 'empty') return 'cannot';
    if (compareTerms(request.term, replica.promised) <= 0) return 'term';
    const isReleased = request.released !== undefined && compareTerms(request.released, replica.promised) === 0;
    if (!isReleased && this.#leaseLeftMs(replica, from) > 0) return 'lease';
    if (isPair && state === 'damaged' && replica.placement.isUnanimous !== true) return undefined;
    if (comparePositions(request.position, positionOf(replica.copy)) < 0 && !flaws.worseCopyLeads) return 'ahead';
    return undefined;
  }

  #voteFor(replica: Replica, { partition, term, isPreVote }: VoteRequest): Vote {
    return { partition, term, isPreVote, inventory: isPreVote ? undefined : this.#follower.inventoryOf(replica) };
  }

  #onVote(from: number, { partition, term, isPreVote, inventory }: Vote): void {
    const replica = this.#context.replicas.get(partition);
    if (replica === undefined) return;
    const { preVote, role } = replica;
    if (isPreVote) {
      if (preVote === undefined || compareTerms(preVote.term, term) !== 0) return;
      preVote.votes.add(from);
      if (preVote.votes.size >= replica.votesNeeded) this.startElection(replica, undefined);
      return;
    }
    if (inventory === undefined || role.kind !== 'candidate' || compareTerms(role.term, term) !== 0) return;
    role.votes.set(from, inventory);
    if (role.votes.size >= replica.votesNeeded && role.votes.has(this.#context.node)) {
      this.#leader.becomeLeader(replica, term, role.votes);
    }
  }

  #onRefusal(from: number, { partition, term, reason, promised, placement, waitMs }: VoteRefusal): void {
    const { nowMs, options, outbox, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return;
    if (reason === 'placement' || placement > replica.placement.number) {
      outbox.notify({ type: 'placement', partition, node: from });
    }
    replica.observeTerm(promised);
    const { role } = replica;
    const pending = role.kind === 'candidate' ? role.term : replica.preVote?.term;
    if (role.kind === 'leader' || role.kind === 'follower') return;
    if (pending === undefined || compareTerms(pending, term) !== 0) return;
    // Each in the order of preference waits a little longer, so that two rarely claim at once.
    const turnMs = (options.leaseMs / 4) * (1 + replica.rank(this.#context.node)) + this.#context.timeouts.extraMs / 2;
    if (reason === 'lease') role.dueMs = Math.min(role.dueMs, nowMs + waitMs + 1);
    // A voter that lacks the placement answers when it has it. A new claim would make that vote worthless.
    else if (reason === 'term') role.dueMs = Math.min(role.dueMs, nowMs + turnMs);
  }

  /** How long a leader other than this claimant may still count on this node. */
  #leaseLeftMs({ lease, role }: Replica, candidate: number): number {
    const { flaws, graceEndMs, nowMs, options } = this.#context;
    if (flaws.leaseIgnored) return 0;
    // A leader that is asked while a majority follows it goes on leading.
    const ownMs = role.kind === 'leader' ? Math.min(this.#leader.leaseEndMs(role.state) - nowMs, options.leaseMs) : 0;
    const leaseMs = lease === undefined || lease.from === candidate ? 0 : lease.leaseEndMs - nowMs;
    return Math.max(ownMs, leaseMs, graceEndMs - nowMs, 0);
  }

  #isEligible({ copy, placement }: Replica): boolean {
    const { conditions, node } = this.#context;
    if (((conditions.get(node) ?? 0) & STOPPING) !== 0) return false;
    const isWhole = copy.state === 'whole' || copy.state === 'old';
    return isWhole && placement.replicas.some((replica) => replica.node === node && replica.counts);
  }

  #nextTerm({ highestSeen, placement }: Replica): Term {
    return termAfter(highestSeen, placement.number, this.#context.node);
  }
}
