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
import type { Context } from '../protocol-context.ts';
import type { Following } from '../follower/follower.ts';
import type { Incoming } from '../follower/incoming-stream.ts';
import type { Leading } from '../leader/leader.ts';
import { positionOf } from '../marks.ts';
import { type Ballot, type Claim, type Reason, type Refusal, STOPPING, type Vote } from '../messages.ts';
import { comparePositions } from '../position.ts';
import type { Replica } from '../replica.ts';
import { compareTerms, type Term, termAfter } from '../term.ts';

export class Elections {
  readonly #context: Context;
  readonly #leading: Leading;
  readonly #following: Following;
  /** Leaders that another replica has doubted: the lease that they had then, and until when they may renew it. */
  readonly #doubted = new WeakMap<Incoming, { readonly leaseEndMs: number; readonly untilMs: number }>();
  /** The last claim or question of each partition that came before its placement did. */
  readonly #early = new Map<number, { readonly from: number; readonly claim: Claim }>();

  constructor(context: Context, leading: Leading, following: Following) {
    this.#context = context;
    this.#leading = leading;
    this.#following = following;
  }

  take(from: number, ballot: Ballot): void {
    for (const claim of ballot.claims) this.#judge(from, claim);
    for (const vote of ballot.votes) this.#count(from, vote);
    for (const refusal of ballot.refusals) this.#refused(from, refusal);
  }

  /** The replica has a new placement. A claim that was too early for it is answered now, as if it had been slow. */
  placed({ partition, placement }: Replica): void {
    const early = this.#early.get(partition);
    this.#early.delete(partition);
    if (early?.claim.term.placement === placement.number) this.#judge(early.from, early.claim);
  }

  /** `stalledMs`: so long this node stood still. Answers may be waiting to be read. */
  tick(stalledMs: number): void {
    if (!this.#context.mayLackLeaders) return;
    this.#context.mayLackLeaders = false;
    for (const replica of this.#context.replicas.values()) {
      const { role } = replica;
      if (role.state === 'leads' || role.state === 'follows') continue;
      this.#context.mayLackLeaders = true;
      if (this.#context.nowMs - stalledMs < role.dueMs) continue;
      const { leaseMs } = this.#context.options;
      const dueMs = this.#context.nowMs + leaseMs * (2 + replica.rank(this.#context.node));
      replica.role = { state: 'alone', dueMs };
      // A full, quiesced or damaged replica leads only if no other does.
      const { avoided, conditions, isDamaged, node } = this.#context;
      const isUnwanted = conditions.has(node) || avoided.has(node) || isDamaged(replica.partition);
      const isUnfit = replica.majority > 1 && isUnwanted;
      replica.hasYielded = isUnfit && !replica.hasYielded;
      if (!replica.hasYielded) this.ask(replica);
    }
  }

  /** Would a majority vote for this node? Also asked while a leader is followed that has fallen silent. */
  ask(replica: Replica): void {
    const { node, nowMs } = this.#context;
    const waitMs = this.#leaseLeftMs(replica, node);
    if (!this.#isEligible(replica)) return;
    if (waitMs > 0) {
      // Each further replica waits one lease longer, so that two rarely claim at once.
      const turnMs = this.#context.options.leaseMs * replica.turn(node);
      if (replica.role.state === 'alone') replica.role.dueMs = nowMs + waitMs + turnMs;
      return;
    }
    if (replica.electorate === 1) return this.claim(replica, undefined);
    const term = this.#nextTerm(replica);
    replica.poll = { term, votes: new Set([node]) };
    this.#send(replica, term, true, undefined);
  }

  /** `released`: the leader of this term has stopped, and wants this node to lead. */
  claim(replica: Replica, released: Term | undefined): void {
    const { leaseMs } = this.#context.options;
    replica.poll = undefined;
    if (!this.#isEligible(replica)) return;
    const term = this.#nextTerm(replica);
    this.#following.promise(replica, term);
    const dueMs = this.#context.nowMs + this.#context.electionMs(replica) + leaseMs * replica.rank(this.#context.node);
    replica.role = { state: 'claims', term, votes: new Map(), dueMs };
    this.#send(replica, term, false, released);
  }

  #send(replica: Replica, term: Term, asks: boolean, released: Term | undefined): void {
    const { node, outbox } = this.#context;
    const claim: Claim = { partition: replica.partition, term, position: positionOf(replica.copy), asks, released };
    for (const { node: other, counts } of replica.placement.replicas)
      if (counts && other !== node) outbox.claim(other, claim);
    // Its own vote counts when its own promise is durable.
    if (!asks) outbox.vote(node, this.#voteFor(replica, claim));
  }

  #judge(from: number, claim: Claim): void {
    const { outbox, probe, replicas } = this.#context;
    const { partition, term, asks } = claim;
    const replica = replicas.get(partition);
    if (!asks) replica?.heard(term);
    const loyalMs = asks && replica?.placement.number === term.placement ? this.#awaitLeader(replica, from) : 0;
    const reason = loyalMs > 0 ? 'lease' : this.#objection(from, claim, replica);
    if (replica !== undefined && reason === undefined) {
      if (!asks) this.#following.promise(replica, term);
      outbox.vote(from, this.#voteFor(replica, claim));
      return;
    }
    const refusal: Refusal = {
      partition,
      term,
      reason: reason ?? 'cannot',
      promised: replica?.promised ?? term,
      placement: replica?.placement.number ?? 0,
      waitMs: replica === undefined ? 0 : Math.max(loyalMs, this.#leaseLeftMs(replica, from)),
    };
    outbox.refuse(from, refusal);
    if (term.placement > refusal.placement) this.#early.set(partition, { from, claim });
    if (replica === undefined || reason !== 'ahead') return;
    probe.reached('leader: a voter was ahead');
    if (replica.role.state === 'alone') replica.role.dueMs = this.#context.nowMs;
    // Its leader may be gone without a word, and the claimant cannot take over.
    else if (replica.role.state === 'follows') this.ask(replica);
  }

  /** Rule 6: how much longer the present leader has to show that it leads. */
  #awaitLeader({ poll, role }: Replica, claimant: number): number {
    const { flaws, nowMs, options, patience } = this.#context;
    if (flaws.leaseIgnored) return 0;
    if (role.state === 'leads') {
      // If no majority acknowledges the frame, the leader steps down.
      if (role.led.waits.length === 0) this.#leading.wait(role.led, this.#leading.confirm(role.led), () => {});
      return options.leaseMs;
    }
    if (role.state !== 'follows' || role.incoming.from === claimant || poll !== undefined) return 0;
    const { leaseEndMs } = role.incoming;
    if (nowMs < leaseEndMs) return leaseEndMs - nowMs;
    let doubt = this.#doubted.get(role.incoming);
    if (doubt?.leaseEndMs !== leaseEndMs) doubt = { leaseEndMs, untilMs: nowMs + options.leaseMs + patience.extraMs };
    this.#doubted.set(role.incoming, doubt);
    return Math.max(doubt.untilMs - nowMs, 0);
  }

  /** Why this node does not vote for a claim. */
  #objection(from: number, claim: Claim, replica: Replica | undefined): Reason | undefined {
    const { flaws, node } = this.#context;
    if (replica === undefined || replica.placement.number !== claim.term.placement) return 'placement';
    const { state } = replica.copy;
    const isPair = replica.placement.replicas.filter(({ counts }) => counts).length === 2;
    if (!replica.counts(node) || (state === 'empty' && !isPair && !flaws.lostDiskVotes)) return 'cannot';
    if (replica.placement.isUnanimous === true && state === 'empty') return 'cannot';
    if (compareTerms(claim.term, replica.promised) <= 0) return 'term';
    const isReleased = claim.released !== undefined && compareTerms(claim.released, replica.promised) === 0;
    if (!isReleased && this.#leaseLeftMs(replica, from) > 0) return 'lease';
    if (isPair && state === 'damaged' && replica.placement.isUnanimous !== true) return undefined;
    if (comparePositions(claim.position, positionOf(replica.copy)) < 0 && !flaws.worseCopyLeads) return 'ahead';
    return undefined;
  }

  #voteFor(replica: Replica, { partition, term, asks }: Claim): Vote {
    return { partition, term, asked: asks, inventory: asks ? undefined : this.#following.inventoryOf(replica) };
  }

  #count(from: number, { partition, term, asked, inventory }: Vote): void {
    const replica = this.#context.replicas.get(partition);
    if (replica === undefined) return;
    const { poll, role } = replica;
    if (asked) {
      if (poll === undefined || compareTerms(poll.term, term) !== 0) return;
      poll.votes.add(from);
      if (poll.votes.size >= replica.electorate) this.claim(replica, undefined);
      return;
    }
    if (inventory === undefined || role.state !== 'claims' || compareTerms(role.term, term) !== 0) return;
    role.votes.set(from, inventory);
    if (role.votes.size >= replica.electorate && role.votes.has(this.#context.node)) {
      this.#leading.begin(replica, term, role.votes);
    }
  }

  #refused(from: number, { partition, term, reason, promised, placement, waitMs }: Refusal): void {
    const { nowMs, options, outbox, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica === undefined) return;
    if (reason === 'placement' || placement > replica.placement.number) {
      outbox.notify({ type: 'placement', partition, node: from });
    }
    replica.heard(promised);
    const { role } = replica;
    const asked = role.state === 'claims' ? role.term : replica.poll?.term;
    if (role.state === 'leads' || role.state === 'follows') return;
    if (asked === undefined || compareTerms(asked, term) !== 0) return;
    // Each in the order of preference waits a little longer, so that two rarely claim at once.
    const turnMs = (options.leaseMs / 4) * (1 + replica.rank(this.#context.node)) + this.#context.patience.extraMs / 2;
    if (reason === 'lease') role.dueMs = Math.min(role.dueMs, nowMs + waitMs + 1);
    // A voter that lacks the placement answers when it has it. A new claim would make that vote worthless.
    else if (reason === 'term') role.dueMs = Math.min(role.dueMs, nowMs + turnMs);
  }

  /** How long a leader other than this claimant may still count on this node. */
  #leaseLeftMs({ lease, role }: Replica, claimant: number): number {
    const { flaws, graceEndMs, nowMs, options } = this.#context;
    if (flaws.leaseIgnored) return 0;
    // A leader that is asked while a majority follows it goes on leading.
    const ownMs = role.state === 'leads' ? Math.min(this.#leading.leaseEndMs(role.led) - nowMs, options.leaseMs) : 0;
    const leaseMs = lease === undefined || lease.from === claimant ? 0 : lease.leaseEndMs - nowMs;
    return Math.max(ownMs, leaseMs, graceEndMs - nowMs, 0);
  }

  #isEligible({ copy, placement }: Replica): boolean {
    const { conditions, node } = this.#context;
    if (((conditions.get(node) ?? 0) & STOPPING) !== 0) return false;
    const isWhole = copy.state === 'whole' || copy.state === 'old';
    return isWhole && placement.replicas.some((replica) => replica.node === node && replica.counts);
  }

  #nextTerm({ highest, placement }: Replica): Term {
    return termAfter(highest, placement.number, this.#context.node);
  }
}
