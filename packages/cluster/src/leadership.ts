/**
 * Which partitions a node leads, which it follows, and what that makes of commands: Raft with two changes.
 *
 * 1. Entries are whole records, and are applied when they arrive. A leader runs commands on its own records, as a lone node does.
 * 2. Frames and acknowledgements are for all partitions together: one frame a turn to each follower, one acknowledgement a sync.
 *
 * This is a state machine: no clock, no timer, no I/O. Its host
 *
 * - may use the bytes of changes again once `receive` has returned; those of `wrote` once the turn's messages are sent;
 * - calls `receive`, `connected` and `disconnected` as the network has it, and `tick` every few milliseconds;
 * - runs commands where `canRun` says so, gives `wrote` what each changed, and answers when the tokens of `whenWritten` and `whenRead` come back;
 * - ends each turn with `flush`, and at once encodes and sends what `takeMessages` has, in order for each peer, and looks at `takeNotices`;
 * - says when batches are durable. All that a turn writes, commands and calls into `Copies` up to the end of `flush`, is in one batch: a crash must not keep
 *   a change and lose where it stands.
 */
import { assert } from '@torc/base/assert';
import { HandOvers } from './balancing/hand-overs.ts';
import { CatchUpSender } from './replication/catch-up/catch-up-sender.ts';
import type { ChangeRange } from './replication/changes.ts';
import { ProtocolContext, type ProtocolParts } from './replication/protocol-context.ts';
import { Backlog, type BacklogEntry } from './replication/backlog.ts';
import { type RequestOutcome, NO_REPLY } from './replication/request-log.ts';
import { Elections } from './replication/election/elections.ts';
import { Follower } from './replication/follower/follower.ts';
import { PartitionSplit } from './replication/partition-split.ts';
import { Hints } from './hints/hints.ts';
import { Leader } from './replication/leader/leader.ts';
import type { LeaderState } from './replication/leader/leader-state.ts';
import { horizonOf, type PartitionMark, type QuietSpan } from './replication/marks.ts';
import type { RequestId, Hint, KeptReply, Message } from './replication/messages.ts';
import { type Notice, ackOf, type Sent } from './replication/outbox.ts';
import { type Overview, overviewOf } from './replication/overview.ts';
import { NOWHERE } from './replication/position.ts';
import { type Placement, Replica } from './replication/replica.ts';
import { ReplicaMaintenance } from './replication/replica-maintenance.ts';
import { compareTerms, type Term } from './replication/term.ts';

/** What a start finds of a partition. */
export interface StoredPartition {
  /** With the stream's mark as the disk has it. */
  readonly mark: PartitionMark;
  /** All changes after `mark.copy.commit`, in the order of the log. */
  readonly backlog: readonly BacklogEntry[];
  /** As the last clean stop has noted it. */
  readonly quiet?: QuietSpan | undefined;
  /** Of an old copy: its records as a number. */
  readonly base?: number;
}

export interface EarlierRequest {
  readonly was: RequestOutcome['was'];
  readonly number: number;
  readonly reply: KeptReply;
}

/** Each write trims its backlog. The last one of a partition goes by this clock, once it is committed. */
const TRIM_MS = 1000;

export class Leadership {
  readonly maintenance: ReplicaMaintenance;
  readonly handOvers: HandOvers;
  readonly split: PartitionSplit;
  readonly hints: Hints;
  readonly #context: ProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  readonly #elections: Elections;
  #trimMs = 0;

  /** `hints`: what a start finds of them. */
  constructor(parts: ProtocolParts, hints: readonly Hint[]) {
    const context = new ProtocolContext(parts);
    this.#context = context;
    this.#leader = new Leader(context, (leader) => new CatchUpSender(context, leader));
    this.#follower = new Follower(context, this.#leader, (replica, released) =>
      this.#elections.startElection(replica, released),
    );
    this.#elections = new Elections(context, this.#leader, this.#follower);
    this.handOvers = new HandOvers(context, this.#leader);
    this.maintenance = new ReplicaMaintenance(context, this.#leader, this.#follower, () => this.handOvers.wake());
    this.split = new PartitionSplit(context, this.#leader, this.maintenance);
    this.hints = new Hints(context, this.#leader, hints);
  }

  /**
   * The replicas of a partition changed, or are heard of for the first time. `found` is what the disk has; `new` is a partition without any data yet,
   * and without either the copy is empty until a leader has filled it.
   */
  place(partition: number, placement: Placement, found: StoredPartition | 'new' | undefined, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const { copies, node, placements, replicas } = this.#context;
    const known = replicas.get(partition);
    if ((placements.get(partition)?.number ?? -1) >= placement.number) return;
    placements.set(partition, placement);
    const kind = known?.role.kind;
    const goesOn = known !== undefined && (this.split.takeResigned(known) || kind === 'leader' || kind === 'candidate');
    if (known !== undefined) {
      this.#leader.stepDown(known, this.#heirUnder(partition, placement));
      this.#context.stopFollowing(known, this.#context.options.leaseMs);
    }
    if (!placement.replicas.some((replica) => replica.node === node)) {
      if (known !== undefined) copies.drop(partition);
      replicas.delete(partition);
      return;
    }
    const replica = known ?? new Replica(partition, placement, this.#context.stamp(), new Backlog(copies, NOWHERE));
    replica.placement = placement;
    replicas.set(partition, replica);
    if (known === undefined) this.#begin(replica, found);
    // The node that led goes on at once, since those who gave it a lease may vote for it. So does its successor.
    if (goesOn) this.#elections.startElection(replica, undefined);
    this.#elections.onPlacement(replica);
  }

  connected(node: number): void {
    this.#leader.connected(node);
  }

  /** Neither node hears the other. */
  disconnected(node: number, nowMs: number): void {
    this.streamEnded(node, nowMs);
    this.leaderGone(node, nowMs);
  }

  /** What this node sent last may not have arrived. */
  streamEnded(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leader.disconnected(node);
  }

  /** Nothing more comes on the connection on which this node's frames came. */
  leaderGone(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#follower.disconnected(node);
  }

  /** The node that leads a partition of which this one has a replica, as far as it knows. */
  leaderOf(partition: number): number | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind === 'leader') return this.#context.node;
    return role?.kind === 'follower' ? role.incoming.from : undefined;
  }

  /** In which term that node leads it. */
  termOf(partition: number): Term | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind === 'leader') return role.state.term;
    return role?.kind === 'follower' ? role.term : undefined;
  }

  get overview(): Overview {
    return overviewOf(this.#context);
  }

  /** Whether this node knows the partitions of its ring. */
  get isPlaced(): boolean {
    return this.#context.placements.size > 0;
  }

  /** Whether the copy here is whole, up to some position, and counts: no write waits for one that does not. */
  hasCopy(partition: number): boolean {
    const replica = this.#context.replicas.get(partition);
    const state = replica?.copy.state;
    return (state === 'whole' || state === 'old') && replica?.counts(this.#context.node) === true;
  }

  /** Everything up to this frame is committed, in all partitions that this node leads. */
  get committed(): number {
    return this.#context.ownStream.committed;
  }

  receive(from: number, message: Message, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#take(from, message);
  }

  tick(nowMs: number): void {
    this.#context.nowMs = nowMs;
    const stalledMs = this.#context.timeouts.tick(nowMs);
    this.#leader.tick(stalledMs);
    this.#elections.tick(stalledMs);
    this.hints.tick();
    this.#context.outbox.repeatAcks(nowMs);
    if (nowMs < this.#trimMs) return;
    this.#trimMs = nowMs + TRIM_MS;
    for (const replica of this.#context.replicas.values()) replica.trim(this.#context.options.backlogBytes);
  }

  /**
   * A write that does not wait for a leader: kept on this disk, and on `disks - 1` of the `others`, until the leader has it. The token comes back when
   * so many disks have it.
   */
  keepHint(hint: Hint, disks: number, others: readonly number[], token: number): void {
    const { node, outbox } = this.#context;
    const nodes = new Set<number>();
    this.hints.keep(hint, disks > 1 ? others : [], (holder) => {
      if (nodes.add(holder).size < disks || !nodes.has(node)) return;
      this.hints.release(hint.id);
      outbox.notify({ type: 'committed', token });
    });
  }

  /** The smallest of what all other nodes of the ring say; infinite where there are none. */
  observeSmallest(stamp: number): void {
    this.#context.horizon.observe(stamp);
  }

  /** Tombstones with smaller stamps count as absent, and need not be kept. */
  horizonOf(partition: number): number {
    const replica = this.#context.replicas.get(partition);
    return replica === undefined ? 0 : horizonOf(replica.copy);
  }

  /** Of all copies here: 0 while one is not whole, infinite where there is none. */
  get lowestHorizon(): number {
    const copies = [...this.#context.replicas.values()].map(({ copy }) => copy);
    return copies.reduce((least, copy) => Math.min(least, copy.state === 'whole' ? horizonOf(copy) : 0), Infinity);
  }

  durable(batch: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leader.durable(batch);
    this.#follower.durable(batch);
    const { node, outbox } = this.#context;
    for (const message of outbox.release(batch, node)) this.#take(node, message);
  }

  /** A command has waited for the leader of this partition for too long: somebody else may have to lead. */
  suspect(partition: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.kind === 'follower') this.#elections.startPreVote(replica);
  }

  /** Whether commands run here now. Otherwise they are held, or forwarded to the leader. */
  canRun(partition: number): boolean {
    return this.#ledAt(partition)?.runsCommands === true;
  }

  /** As `canRun`, and a majority has answered lately. */
  isFollowed(partition: number): boolean {
    const state = this.#ledAt(partition);
    if (state?.runsCommands !== true) return false;
    const { nowMs, options, timeouts } = this.#context;
    const confirmedMs = state.group?.confirmedMs ?? Number.NEGATIVE_INFINITY;
    return nowMs - confirmedMs < options.leaseMs + timeouts.extraMs;
  }

  /**
   * A command changed records of a partition. Gives the number of its frame. `reply`, for a command that has a name: the next leader gives it back where this
   * one dies first, unless it is too large.
   */
  wrote(partition: number, changes: ChangeRange, id?: RequestId, reply?: KeptReply): number {
    return this.#leader.append(this.#mustLead(partition), changes, id, reply);
  }

  /**
   * What became of a forwarded command that is sent again: `new`, so it can run; `done`, and `number` is the frame to wait for before `reply` may be given, if
   * it has been kept; or `lost`, when nobody can tell any more, and its outcome stays unknown.
   */
  earlier(partition: number, id: RequestId, firstSent: number): EarlierRequest {
    const { replica, term } = this.#mustLead(partition);
    const found = this.#context.flaws.requestsForgotten
      ? ({ was: 'new' } as const)
      : replica.requests.find(id, firstSent);
    // What earlier terms did is committed since this node serves.
    if (found.was !== 'done') return { was: found.was, number: 0, reply: NO_REPLY };
    const { at, reply, was } = found;
    return { was, number: compareTerms(at.term, term) === 0 ? at.number : 0, reply };
  }

  /** Asks for a notice with this token when the frame is committed. */
  whenWritten(partition: number, number: number, token: number): void {
    this.#leader.wait(this.#mustLead(partition), number, token);
  }

  /**
   * The same for what changed nothing: when `number`, the last frame that touched what it saw, is committed, and it is certain that this node still
   * leads. `isStrict`: by the word of a majority, and by no clock. To be called after the value was taken.
   */
  whenRead(partition: number, number: number, token: number, isStrict: boolean, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const state = this.#mustLead(partition);
    const isSure = this.#context.flaws.readsUnconfirmed || (!isStrict && this.#leader.hasLease(state, nowMs));
    this.#leader.wait(state, isSure ? number : Math.max(number, this.#leader.confirm(state)), token);
  }

  /** Whether commands run here, and leases say that this node led at `askedMs`: any time since the read arrived. */
  isSure(partition: number, askedMs: number): boolean {
    const state = this.#ledAt(partition);
    return (
      state?.runsCommands === true && (this.#leader.hasLease(state, askedMs) || this.#context.flaws.readsUnconfirmed)
    );
  }

  /** The last frame that changed a partition that is led here, or that began its term. */
  lastFrameOf(partition: number): number {
    return this.#mustLead(partition).touched;
  }

  /** The nodes that are known to have a committed frame of a partition that is led here; without a number, all that is committed. */
  replicasWith(partition: number, number: number = Number.POSITIVE_INFINITY): readonly number[] {
    const state = this.#ledAt(partition);
    return state === undefined ? [] : this.#leader.replicasWith(state, number);
  }

  /** Whether, since this was asked last, this node stopped leading somewhere with changes that a majority is not known to have. */
  takeAbandoned(): boolean {
    return this.#leader.takeAbandoned();
  }

  /** Lets another replica lead, as soon as everything here is committed. */
  handOver(partition: number, successor: number): void {
    const state = this.#ledAt(partition);
    if (state !== undefined) this.#leader.handOver(state, successor);
  }

  /** The turn ends. */
  flush(nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leader.flush();
    this.#context.outbox.sendAcks(nowMs + this.#context.options.leaseMs / 2);
    this.#context.outbox.seal(this.#context.copies.batch);
  }

  takeMessages(): Sent[] {
    return this.#context.outbox.takeSent();
  }

  takeNotices(): Notice[] {
    return this.#context.outbox.takeNotices();
  }

  #take(from: number, message: Message): void {
    switch (message.type) {
      case 'frame':
        if (message.receipt !== undefined) this.#leader.onAck(from, ackOf(message.receipt));
        return this.#follower.onFrame(from, message);
      case 'ack':
        return this.#leader.onAck(from, message);
      case 'ballot':
        return this.#elections.onBallot(from, message);
      case 'hints':
        return this.hints.onMessage(from, message);
    }
  }

  /** Where a placement leaves this node without a vote: the first level follower that has one. */
  #heirUnder(partition: number, { replicas }: Placement): number | undefined {
    const counted = replicas.filter(({ counts }) => counts).map(({ node }) => node);
    if (counted.includes(this.#context.node)) return undefined;
    return counted.find((node) => this.#leader.streamTo(node)?.isCaughtUp(partition));
  }

  #begin(replica: Replica, found: StoredPartition | 'new' | undefined): void {
    const { copies, graceEndMs, node, options } = this.#context;
    if (found === 'new') replica.copy = { state: 'whole', at: NOWHERE, commit: NOWHERE, horizon: 0, stream: undefined };
    else if (found !== undefined) replica.restore(found.mark, found.backlog, found.quiet);
    replica.base = found === 'new' || found?.base === undefined ? 0 : found.base;
    this.#context.mayLackLeaders = true;
    replica.role = {
      kind: 'leaderless',
      dueMs: Math.max(graceEndMs, this.#context.nowMs) + options.leaseMs * replica.rank(node),
    };
    copies.markPartition(replica.partition, replica.mark);
  }

  #ledAt(partition: number): LeaderState | undefined {
    return this.#leader.byPartition.get(partition);
  }

  #mustLead(partition: number): LeaderState {
    const state = this.#ledAt(partition);
    assert(state !== undefined, 'commands run where the partition is led');
    return state;
  }
}
