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
import { Context, type ContextParts } from './replication/protocol-context.ts';
import { Backlog, type BacklogEntry } from './replication/backlog.ts';
import { type Earlier, NO_REPLY } from './replication/request-log.ts';
import { Elections } from './replication/election/elections.ts';
import { Following } from './replication/follower/follower.ts';
import { Halving } from './replication/partition-split.ts';
import { Hints } from './hints/hints.ts';
import { Leading } from './replication/leader/leader.ts';
import type { Led } from './replication/leader/leader-state.ts';
import { horizonOf, type PartitionMark, type QuietSpan } from './replication/marks.ts';
import type { CommandName, Hint, KeptReply, Message } from './replication/messages.ts';
import { type Notice, plainAck, type Sent } from './replication/outbox.ts';
import { type Overview, overviewOf } from './replication/overview.ts';
import { NOWHERE } from './replication/position.ts';
import { type Placement, Replica } from './replication/replica.ts';
import { ReplicaCare } from './replication/replica-maintenance.ts';
import { compareTerms, type Term } from './replication/term.ts';

/** What a start finds of a partition. */
export interface Found {
  /** With the stream's mark as the disk has it. */
  readonly mark: PartitionMark;
  /** All changes after `mark.copy.commit`, in the order of the log. */
  readonly backlog: readonly BacklogEntry[];
  /** As the last clean stop has noted it. */
  readonly quiet?: QuietSpan | undefined;
  /** Of an old copy: its records as a number. */
  readonly base?: number;
}

export interface EarlierCommand {
  readonly was: Earlier['was'];
  readonly number: number;
  readonly reply: KeptReply;
}

/** Each write trims its backlog. The last one of a partition goes by this clock, once it is committed. */
const TRIM_MS = 1000;

export class Leadership {
  readonly care: ReplicaCare;
  readonly handOvers: HandOvers;
  readonly halving: Halving;
  readonly hints: Hints;
  readonly #context: Context;
  readonly #leading: Leading;
  readonly #following: Following;
  readonly #elections: Elections;
  #trimMs = 0;

  /** `hints`: what a start finds of them. */
  constructor(parts: ContextParts, hints: readonly Hint[]) {
    const context = new Context(parts);
    this.#context = context;
    this.#leading = new Leading(context, (leading) => new CatchUpSender(context, leading));
    this.#following = new Following(context, this.#leading, (replica, released) =>
      this.#elections.claim(replica, released),
    );
    this.#elections = new Elections(context, this.#leading, this.#following);
    this.handOvers = new HandOvers(context, this.#leading);
    this.care = new ReplicaCare(context, this.#leading, this.#following, () => this.handOvers.wake());
    this.halving = new Halving(context, this.#leading, this.care);
    this.hints = new Hints(context, this.#leading, hints);
  }

  /**
   * The replicas of a partition changed, or are heard of for the first time. `found` is what the disk has; `new` is a partition without any data yet,
   * and without either the copy is empty until a leader has filled it.
   */
  place(partition: number, placement: Placement, found: Found | 'new' | undefined, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const { copies, node, placements, replicas } = this.#context;
    const known = replicas.get(partition);
    if ((placements.get(partition)?.number ?? -1) >= placement.number) return;
    placements.set(partition, placement);
    const state = known?.role.state;
    const goesOn = known !== undefined && (this.halving.takeResigned(known) || state === 'leads' || state === 'claims');
    if (known !== undefined) {
      this.#leading.stepDown(known, this.#heirUnder(partition, placement));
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
    if (goesOn) this.#elections.claim(replica, undefined);
    this.#elections.placed(replica);
  }

  connected(node: number): void {
    this.#leading.connected(node);
  }

  /** Neither node hears the other. */
  disconnected(node: number, nowMs: number): void {
    this.streamEnded(node, nowMs);
    this.leaderGone(node, nowMs);
  }

  /** What this node sent last may not have arrived. */
  streamEnded(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leading.disconnected(node);
  }

  /** Nothing more comes on the connection on which this node's frames came. */
  leaderGone(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#following.disconnected(node);
  }

  /** The node that leads a partition of which this one has a replica, as far as it knows. */
  leaderOf(partition: number): number | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.state === 'leads') return this.#context.node;
    return role?.state === 'follows' ? role.incoming.from : undefined;
  }

  /** In which term that node leads it. */
  termOf(partition: number): Term | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.state === 'leads') return role.led.term;
    return role?.state === 'follows' ? role.term : undefined;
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
    return this.#context.row.committed;
  }

  receive(from: number, message: Message, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#take(from, message);
  }

  tick(nowMs: number): void {
    this.#context.nowMs = nowMs;
    const stalledMs = this.#context.patience.tick(nowMs);
    this.#leading.tick(stalledMs);
    this.#elections.tick(stalledMs);
    this.hints.tick();
    this.#context.outbox.repeatAcks(nowMs);
    if (nowMs < this.#trimMs) return;
    this.#trimMs = nowMs + TRIM_MS;
    for (const replica of this.#context.replicas.values()) replica.trim(this.#context.options);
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
      this.hints.release(hint.name);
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
    this.#leading.durable(batch);
    this.#following.durable(batch);
    const { node, outbox } = this.#context;
    for (const message of outbox.release(batch, node)) this.#take(node, message);
  }

  /** A command has waited for the leader of this partition for too long: somebody else may have to lead. */
  suspect(partition: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const replica = this.#context.replicas.get(partition);
    if (replica?.role.state === 'follows') this.#elections.ask(replica);
  }

  /** Whether commands run here now. Otherwise they are held, or forwarded to the leader. */
  canRun(partition: number): boolean {
    return this.#ledAt(partition)?.runsCommands === true;
  }

  /** As `canRun`, and a majority has answered lately. */
  isFollowed(partition: number): boolean {
    const led = this.#ledAt(partition);
    if (led?.runsCommands !== true) return false;
    const { nowMs, options, patience } = this.#context;
    const confirmedMs = led.group?.confirmedMs ?? Number.NEGATIVE_INFINITY;
    return nowMs - confirmedMs < options.leaseMs + patience.extraMs;
  }

  /**
   * A command changed records of a partition. Gives the number of its frame. `reply`, for a command that has a name: the next leader gives it back where this
   * one dies first, unless it is too large.
   */
  wrote(partition: number, changes: ChangeRange, name?: CommandName, reply?: KeptReply): number {
    return this.#leading.wrote(this.#mustLead(partition), changes, name, reply);
  }

  /**
   * What became of a forwarded command that is sent again: `new`, so it can run; `done`, and `number` is the frame to wait for before `reply` may be given, if
   * it has been kept; or `lost`, when nobody can tell any more, and its outcome stays unknown.
   */
  earlier(partition: number, name: CommandName, firstSent: number): EarlierCommand {
    const { replica, term } = this.#mustLead(partition);
    const found = this.#context.flaws.commandsForgotten
      ? ({ was: 'new' } as const)
      : replica.commands.find(name, firstSent);
    // What earlier terms did is committed since this node serves.
    if (found.was !== 'done') return { was: found.was, number: 0, reply: NO_REPLY };
    const { at, reply, was } = found;
    return { was, number: compareTerms(at.term, term) === 0 ? at.number : 0, reply };
  }

  /** Asks for a notice with this token when the frame is committed. */
  whenWritten(partition: number, number: number, token: number): void {
    this.#leading.wait(this.#mustLead(partition), number, token);
  }

  /**
   * The same for what changed nothing: when `number`, the last frame that touched what it saw, is committed, and it is certain that this node still
   * leads. `isStrict`: by the word of a majority, and by no clock. To be called after the value was taken.
   */
  whenRead(partition: number, number: number, token: number, isStrict: boolean, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const led = this.#mustLead(partition);
    const isSure = this.#context.flaws.readsUnconfirmed || (!isStrict && this.#leading.hasLease(led, nowMs));
    this.#leading.wait(led, isSure ? number : Math.max(number, this.#leading.confirm(led)), token);
  }

  /** Whether commands run here, and leases say that this node led at `askedMs`: any time since the read arrived. */
  isSure(partition: number, askedMs: number): boolean {
    const led = this.#ledAt(partition);
    return led?.runsCommands === true && (this.#leading.hasLease(led, askedMs) || this.#context.flaws.readsUnconfirmed);
  }

  /** The last frame that changed a partition that is led here, or that began its term. */
  lastFrameOf(partition: number): number {
    return this.#mustLead(partition).touched;
  }

  /** The nodes that are known to have a committed frame of a partition that is led here; without a number, all that is committed. */
  replicasWith(partition: number, number: number = Number.POSITIVE_INFINITY): readonly number[] {
    const led = this.#ledAt(partition);
    return led === undefined ? [] : this.#leading.replicasWith(led, number);
  }

  /** Whether, since this was asked last, this node stopped leading somewhere with changes that a majority is not known to have. */
  takeAbandoned(): boolean {
    return this.#leading.takeAbandoned();
  }

  /** Lets another replica lead, as soon as everything here is committed. */
  handOver(partition: number, successor: number): void {
    const led = this.#ledAt(partition);
    if (led !== undefined) this.#leading.handOver(led, successor);
  }

  /** The turn ends. */
  flush(nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leading.flush();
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
        if (message.receipt !== undefined) this.#leading.acked(from, plainAck(message.receipt));
        return this.#following.take(from, message);
      case 'ack':
        return this.#leading.acked(from, message);
      case 'ballot':
        return this.#elections.take(from, message);
      case 'hints':
        return this.hints.take(from, message);
    }
  }

  /** Where a placement leaves this node without a vote: the first level follower that has one. */
  #heirUnder(partition: number, { replicas }: Placement): number | undefined {
    const counted = replicas.filter(({ counts }) => counts).map(({ node }) => node);
    if (counted.includes(this.#context.node)) return undefined;
    return counted.find((node) => this.#leading.streamTo(node)?.isLevel(partition));
  }

  #begin(replica: Replica, found: Found | 'new' | undefined): void {
    const { copies, graceEndMs, node, options } = this.#context;
    if (found === 'new') replica.copy = { state: 'whole', at: NOWHERE, commit: NOWHERE, horizon: 0, stream: undefined };
    else if (found !== undefined) replica.restore(found.mark, found.backlog, found.quiet);
    replica.base = found === 'new' || found?.base === undefined ? 0 : found.base;
    this.#context.mayLackLeaders = true;
    replica.role = {
      state: 'alone',
      dueMs: Math.max(graceEndMs, this.#context.nowMs) + options.leaseMs * replica.rank(node),
    };
    copies.markPartition(replica.partition, replica.mark);
  }

  #ledAt(partition: number): Led | undefined {
    return this.#leading.byPartition.get(partition);
  }

  #mustLead(partition: number): Led {
    const led = this.#ledAt(partition);
    assert(led !== undefined, 'commands run where the partition is led');
    return led;
  }
}
