/**
 * Leader election (Raft §5.2 and §5.4.1), for both the candidate and the voter.
 *
 * 1. A node first runs a pre-vote, which changes no state. Only if it wins does it start a new term and request votes.
 * 2. A voter refuses a candidate whose replica is behind its own (I4), and becomes a candidate itself.
 * 3. A voter refuses to vote until any lease that it granted to another leader has expired (I5).
 * 4. A vote is sent only after the voter has stored its promise of the term on disk (I2).
 * 5. A replica that lost its data does not vote. The exception is a partition with only two replicas, where the other
 *    replica has every committed entry.
 * 6. An idle leader does not renew its lease, but a node that rejoins must not be able to depose it. So a leader that
 *    receives a pre-vote request sends its followers a heartbeat. Followers wait one lease period for that heartbeat
 *    before they grant the pre-vote. They refuse it while the leader has a stall warning in effect, or is
 *    waiting for their disk. A follower abandons its own pre-vote once it hears from the leader.
 * 7. A slow node that has just voted refuses other nodes' pre-votes for `AdaptiveTimeout.extraMs`. A faster node
 *    would otherwise time out first, and depose the winner just after it has begun to serve.
 *
 * Election timeouts are staggered so that a partition's preferred leader times out first. Raft, which has no preferred
 * leader, randomises them instead.
 */
import { assert } from '@torc/base/assert';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import type { Follower } from '../follower/follower.ts';
import type { IncomingStream } from '../follower/incoming-stream.ts';
import type { Leader } from '../leader/leader.ts';
import { logPositionOf } from '../persisted-state.ts';
import {
  type ElectionMessage,
  type VoteRequest,
  type RefusalReason,
  type VoteRefusal,
  NODE_STOPPING_FLAG,
  type Vote,
} from '../messages.ts';
import { comparePositions, type LogPosition } from '../position.ts';
import type { Replica } from '../replica.ts';
import { compareTerms, type Term, termAfter } from '../term.ts';
import type { ElectionCause } from './election-cause.ts';

export class Elections {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  /**
   * Tracks the leaders that must prove that they are alive, because another node has requested a pre-vote. The key is
   * the replication stream from the leader. `leaseEndMs` is the end of the leader's lease as of that request. If the
   * lease has not been renewed by `untilMs`, this node may grant the pre-vote.
   */
  readonly #doubted = new WeakMap<IncomingStream, { readonly leaseEndMs: number; readonly untilMs: number }>();
  /** For each partition, the last vote request that refers to a replica set which this node has not received yet. */
  readonly #early = new Map<number, { readonly from: number; readonly startElection: VoteRequest }>();

  constructor(context: ReplicationProtocolContext, leader: Leader, follower: Follower) {
    this.#context = context;
    this.#leader = leader;
    this.#follower = follower;
  }

  onBallot(from: number, ballot: ElectionMessage): void {
    for (const request of ballot.voteRequests) this.#onVoteRequest(from, request);
    for (const vote of ballot.votes) this.#onVote(from, vote);
    for (const refusal of ballot.refusals) this.#onRefusal(from, refusal);
  }

  /**
   * Called when this node applies a partition's new replica set. If a vote request for the new set arrived earlier and
   * was put aside, it is answered now, as if the network had delayed it.
   */
  onPlacement({ partition, placement }: Replica): void {
    const early = this.#early.get(partition);
    this.#early.delete(partition);
    if (early?.startElection.term.placement === placement.number) this.#onVoteRequest(early.from, early.startElection);
  }

  /**
   * Starts a pre-vote for each replica whose election timeout has expired. `stalledMs` is how long this process was
   * paused. That time does not count towards the timeouts, because replies may be waiting unread.
   */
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
      // If this replica has a full disk, is avoided or is damaged, it starts an election only on every second
      // timeout. This lets a healthy replica win first.
      const { conditions, isDamaged, node } = this.#context;
      const isUnwanted = conditions.has(node) || this.#isAvoidedInElection(replica) || isDamaged(replica.partition);
      const isUnfit = replica.majority > 1 && isUnwanted;
      replica.hasYielded = isUnfit && !replica.hasYielded;
      if (!replica.hasYielded) this.startPreVote(replica);
    }
  }

  /**
   * A slow node waits only for a candidate that is better. A recovering node does not wait at all: it is as fast as the
   * others by now, and can hand over afterwards.
   */
  #isAvoidedInElection({ lease, placement }: Replica): boolean {
    const { avoided, node } = this.#context;
    const reason = avoided.get(node);
    if (reason !== 'slow') return reason === 'out-of-service';
    const isFit = (other: number): boolean => !avoided.has(other) || avoided.get(other) === 'recovering';
    return placement.replicas.some((other) => other.counts && other.node !== lease?.from && isFit(other.node));
  }

  /** Starts a pre-vote. A follower whose leader is unresponsive also calls this, and keeps following meanwhile. */
  startPreVote(replica: Replica): void {
    const { node, nowMs } = this.#context;
    const waitMs = this.#leaseLeftMs(replica, node);
    if (!this.#isEligible(replica)) return;
    if (waitMs > 0) {
      // Each replica waits one lease period longer than the one before it in preference order, which makes split votes
      // rare.
      const turnMs = this.#context.options.leaseMs * replica.electionOrder(node);
      if (replica.role.kind === 'leaderless') replica.role.dueMs = nowMs + waitMs + turnMs;
      return;
    }
    if (replica.votesNeeded === 1) return this.startElection(replica, 'no-leader');
    const term = this.#nextTerm(replica);
    replica.preVote = { term, votes: new Set([node]), sinceMs: nowMs };
    this.#requestVotes(replica, term, true, undefined);
  }

  /** Starts an election. `released` is the term of a leader that has handed over to this node, if any. */
  startElection(replica: Replica, cause: ElectionCause, released?: Term): void {
    const { leaseMs } = this.#context.options;
    replica.preVote = undefined;
    if (!this.#isEligible(replica)) return;
    const term = this.#nextTerm(replica);
    assert(compareTerms(term, replica.promised) > 0, 'I1: every election has a new term');
    this.#context.onElection?.(cause);
    this.#promiseVote(replica, term);
    const dueMs = this.#context.nowMs + this.#context.electionMs(replica) + leaseMs * replica.rank(this.#context.node);
    replica.role = { kind: 'candidate', term, votes: new Map(), dueMs };
    this.#requestVotes(replica, term, false, released);
  }

  #promiseVote(replica: Replica, term: Term): void {
    this.#follower.promise(replica, term);
    replica.votedMs = this.#context.nowMs;
  }

  #requestVotes(replica: Replica, term: Term, isPreVote: boolean, released: Term | undefined): void {
    const { node, outbox } = this.#context;
    const request: VoteRequest = {
      partition: replica.partition,
      term,
      position: logPositionOf(replica.copy),
      isPreVote,
      released,
    };
    for (const { node: other, counts } of replica.placement.replicas)
      if (counts && other !== node) outbox.requestVote(other, request);
    // The candidate votes for itself by sending the vote through the outgoing message queue, like any other vote. The
    // queue releases a vote only once it is on disk, so it cannot be counted before it is durable.
    if (!isPreVote) outbox.vote(node, this.#voteFor(replica, request));
  }

  #onVoteRequest(from: number, request: VoteRequest): void {
    const { outbox, probe, replicas } = this.#context;
    const { partition, term, isPreVote } = request;
    const replica = replicas.get(partition);
    if (!isPreVote) replica?.observeTerm(term);
    // After a pre-vote, this replica may still get writes from a rival of the candidate.
    if (!isPreVote && replica !== undefined && continues(request.position, logPositionOf(replica.copy)))
      replica.continuedIn = term;
    const stickyMs = isPreVote && replica?.placement.number === term.placement ? this.#stickinessMs(replica, from) : 0;
    const reason = stickyMs > 0 ? 'lease' : this.#refusalReason(from, request, replica);
    if (replica !== undefined && reason === undefined) {
      if (!isPreVote) this.#promiseVote(replica, term);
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
    // A slow node has no reason to wait for a candidate that it has just refused.
    if (this.#context.avoided.get(this.#context.node) === 'slow') replica.hasYielded = true;
    if (replica.role.kind === 'leaderless') replica.role.dueMs = this.#context.nowMs;
    // The candidate is too far behind to be elected, but its campaign suggests that the leader has failed. Start a
    // pre-vote for this replica instead.
    else if (replica.role.kind === 'follower') this.startPreVote(replica);
  }

  /**
   * Returns how many more ms this node refuses the candidate's pre-vote. The delay gives the current leader time to
   * prove that it is alive, so that a returning node cannot depose it.
   */
  #stickinessMs(replica: Replica, candidate: number): number {
    const { role } = replica;
    const { busy, flaws, nowMs, options, timeouts } = this.#context;
    if (flaws.leaseIgnored) return 0;
    if (role.kind === 'leader') {
      // Another node has started a pre-vote, so prove that this leader is still alive by sending an append. If no
      // majority acknowledges the append, this leader steps down.
      if (role.state.waits.length === 0) this.#leader.wait(role.state, this.#leader.confirm(role.state), () => {});
      return options.leaseMs;
    }
    if (role.kind !== 'follower')
      return replica.promised.node === candidate ? 0 : Math.max(replica.votedMs + timeouts.extraMs - nowMs, 0);
    if (role.incoming.from === candidate) return 0;
    if (busy.isBusy(role.incoming.from, nowMs) || role.incoming.owesAck) return options.leaseMs;
    if (pendingPreVote(replica) !== undefined) return 0;
    const { leaseEndMs } = role.incoming;
    if (nowMs < leaseEndMs) return leaseEndMs - nowMs;
    let doubt = this.#doubted.get(role.incoming);
    if (doubt?.leaseEndMs !== leaseEndMs) doubt = { leaseEndMs, untilMs: nowMs + options.leaseMs + timeouts.extraMs };
    this.#doubted.set(role.incoming, doubt);
    return Math.max(doubt.untilMs - nowMs, 0);
  }

  /** Returns the reason to refuse a vote, or `undefined` if the vote is granted. */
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
    // In a partition with only two replicas, a damaged replica may vote without comparing log positions. Every commit
    // needed both replicas, so the candidate has every committed entry.
    if (isPair && state === 'damaged' && replica.placement.isUnanimous !== true) return undefined;
    if (comparePositions(request.position, logPositionOf(replica.copy)) < 0 && !flaws.worseCopyLeads) return 'ahead';
    return undefined;
  }

  #voteFor(replica: Replica, { partition, term, isPreVote }: VoteRequest): Vote {
    assert(replica.counts(this.#context.node), 'I2: only counted replicas vote');
    assert(isPreVote || compareTerms(term, replica.promised) === 0, 'I2: a vote is for the promised term');
    return { partition, term, isPreVote, inventory: isPreVote ? undefined : this.#follower.inventoryOf(replica) };
  }

  #onVote(from: number, { partition, term, isPreVote, inventory }: Vote): void {
    const replica = this.#context.replicas.get(partition);
    if (replica === undefined) return;
    const { role } = replica;
    if (isPreVote) {
      const preVote = this.#context.flaws.leaseIgnored ? replica.preVote : pendingPreVote(replica);
      if (preVote === undefined || compareTerms(preVote.term, term) !== 0) return;
      preVote.votes.add(from);
      if (preVote.votes.size < replica.votesNeeded) return;
      this.startElection(replica, role.kind === 'follower' ? 'silent-leader' : 'no-leader');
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
    // Stagger retries by preference order, which makes split votes rare.
    const turnMs = (options.leaseMs / 4) * (1 + replica.rank(this.#context.node)) + this.#context.timeouts.extraMs / 2;
    if (reason === 'lease') role.dueMs = Math.min(role.dueMs, nowMs + waitMs + 1);
    // If the voter has already promised this term or a higher one, retry soon with a new term. Do not retry early if
    // the voter refused because its replica set is outdated. That voter will answer the same request again once it has
    // the new replica set, and moving to a new term would invalidate that answer.
    else if (reason === 'term') role.dueMs = Math.min(role.dueMs, nowMs + turnMs);
  }

  /** Returns how many more ms a leader lease forbids this node to vote for `candidate` (I5), or 0 if none does. */
  #leaseLeftMs({ lease, role }: Replica, candidate: number): number {
    const { flaws, graceEndMs, nowMs, options } = this.#context;
    if (flaws.leaseIgnored) return 0;
    // If this node is the leader, it refuses to vote for another candidate until its own lease expires.
    const ownMs = role.kind === 'leader' ? Math.min(this.#leader.leaseEndMs(role.state) - nowMs, options.leaseMs) : 0;
    const leaseMs = lease === undefined || lease.from === candidate ? 0 : lease.leaseEndMs - nowMs;
    return Math.max(ownMs, leaseMs, graceEndMs - nowMs, 0);
  }

  #isEligible({ copy, placement }: Replica): boolean {
    const { conditions, node } = this.#context;
    if (((conditions.get(node) ?? 0) & NODE_STOPPING_FLAG) !== 0) return false;
    const isWhole = copy.state === 'whole' || copy.state === 'old';
    return isWhole && placement.replicas.some((replica) => replica.node === node && replica.counts);
  }

  #nextTerm({ highestSeen, placement }: Replica): Term {
    return termAfter(highestSeen, placement.number, this.#context.node);
  }
}

function continues(later: LogPosition, earlier: LogPosition): boolean {
  return compareTerms(later.term, earlier.term) === 0 && later.number >= earlier.number;
}

/** Returns the replica's pre-vote, unless its leader has sent an append since the pre-vote began. */
function pendingPreVote({ preVote, role }: Replica): Replica['preVote'] {
  if (preVote === undefined || role.kind !== 'follower') return preVote;
  return role.incoming.owesAck || role.incoming.leaseEndMs > preVote.sinceMs ? undefined : preVote;
}
