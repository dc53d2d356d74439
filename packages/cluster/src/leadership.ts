/**
 * The replication protocol of one node, for all its partitions. Each partition is a Raft group (Ongaro and Ousterhout,
 * 2014) with PreVote, CheckQuorum, leases and leadership transfer. Torc differs from Raft in four ways:
 *
 * - Log entries are whole records, and are applied on arrival instead of on commit. The leader can therefore run
 *   commands like a standalone node, and the engine needs no second store for uncommitted data. There is no log to
 *   truncate: catch-up undoes an uncommitted entry by overwriting its keys with the leader's records.
 * - An *append* (AppendEntries message) carries one event-loop turn's entries for all partitions, so the number of
 *   messages does not grow with the partitions. The append's sequence number is the log index of all those entries.
 * - Appends travel on ordered, gapless streams, so they need no log consistency check. A new stream starts with a
 *   *probe*, which asks the follower for the state of its replica.
 * - Idle leaders send no heartbeats. An election starts when a connection closes or a request times out.
 *
 * Invariants, which assertions cite by number. A replica *promises* a term by undertaking to reject all lower terms.
 *
 * I1. A replica's promised term never decreases. It votes, campaigns and leads only in that term, and only under the
 *     current replica set.
 * I2. A term has at most one leader: the node whose id is part of the term. That node is elected by a majority whose
 *     promises are durable.
 * I3. After a promise, only the leader of the promised term, or of a higher one, changes the replica's data.
 * I4. A leader's replica is complete, and at least as up to date as those of its voters, so it has every committed
 *     entry.
 * I5. A replica that granted a lease votes for no other node until the lease expires or the leader releases it.
 * I6. A replica applies entries in the order of their log positions.
 * I7. An append is committed once a majority has it on disk, counting only caught-up voting replicas. The commit index
 *     never decreases.
 * I8. Only a leader runs commands, and only after the first append of its term is committed.
 * I9. A follower is first probed and then caught up. Only then does it count towards commits.
 *
 * Assertions check local state only. Stale or duplicated messages are expected, and are rejected or ignored.
 *
 * This class is a state machine without a clock, timers or I/O. The code that runs it, called the *host*, must
 *
 * - call `receive`, `connected` and `disconnected` on network events, `durable` after each sync, and `tick` every few
 *   ms, or less often while `isIdle`;
 * - run commands only where `canRun` allows it, pass their changes to `wrote`, and reply when the token given to
 *   `whenWritten` or `whenRead` comes back in a notice;
 * - end each event-loop turn with `flush`, then immediately send the result of `takeMessages`, in order for each peer,
 *   and handle the result of `takeNotices`;
 * - put all writes of a turn into one batch, so that a crash cannot keep a change and lose its log position;
 * - leave the bytes given to `wrote` unchanged until the turn's messages are sent. The bytes given to `receive` may be
 *   reused as soon as it returns.
 */
import { assert } from '@torc/base/assert';
import { HandOverScheduler } from './balancing/hand-over-scheduler.ts';
import { BacklogRetention } from './replication/catch-up/backlog-retention.ts';
import { CatchUpSender } from './replication/catch-up/catch-up-sender.ts';
import type { RecordChangesByteRange } from './replication/changes.ts';
import { ReplicationProtocolContext, type ReplicationProtocolDeps } from './replication/protocol-context.ts';
import { Backlog, type BacklogEntry, type ChangedKeyHistory } from './replication/backlog.ts';
import { type RequestLookupResult, EMPTY_SAVED_REPLY } from './replication/request-log.ts';
import { Elections } from './replication/election/elections.ts';
import { Follower } from './replication/follower/follower.ts';
import { PartitionSplit } from './replication/partition-split.ts';
import { HintedHandoff } from './hints/hinted-handoff.ts';
import { requestsToReplicateWithEntry } from './replication/leader/entry-requests.ts';
import { Leader } from './replication/leader/leader.ts';
import type { LeaderState } from './replication/leader/leader-state.ts';
import {
  tombstonePurgeHorizonOf,
  type PersistedPartitionState,
  type LogRangeWithoutPartitionWrites,
} from './replication/persisted-state.ts';
import {
  type RequestId,
  type Hint,
  type ReplyWithRequestId,
  type SavedReply,
  type Message,
  NO_ROOM_FLAG,
} from './replication/messages.ts';
import {
  type ReplicationNoticeToLocalNode,
  piggybackedAckToAckMessage,
  type OutgoingMessage,
} from './replication/outbox.ts';
import { type ReplicationOverview, replicationOverviewOf } from './replication/overview.ts';
import { ZERO_POSITION } from './replication/position.ts';
import { type ReplicaConfiguration, Replica } from './replication/replica.ts';
import { ReplicaMaintenance } from './replication/replica-maintenance.ts';
import { compareTerms, type Term } from './replication/term.ts';

/** A partition's state as read from disk at startup. */
export interface PartitionStateAtStartup {
  readonly mark: PersistedPartitionState;
  /** The log entries after the last one that this replica knows to be committed, in log order. */
  readonly backlog: readonly BacklogEntry[];
  /**
   * A range of positions in the replication log in which no change to this partition was committed. The node saves this
   * range during a clean shutdown.
   */
  readonly quiet?: LogRangeWithoutPartitionWrites | undefined;
  /**
   * Keys of committed changes, read from the commit log. They let a lagging follower catch up without comparing its
   * records with the leader's.
   */
  readonly history?: ChangedKeyHistory | undefined;
  /**
   * A digest of the replica's records. It is present only if the records were not written through the replication log,
   * because they were restored from a backup or written by a release without leader-based replication.
   */
  readonly base?: number;
}

export interface RetriedRequestStatus {
  readonly was: RequestLookupResult['was'];
  readonly number: number;
  readonly reply: SavedReply;
}

export class Leadership {
  readonly maintenance: ReplicaMaintenance;
  readonly handOvers: HandOverScheduler;
  readonly split: PartitionSplit;
  readonly hints: HintedHandoff;
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #follower: Follower;
  readonly #elections: Elections;
  readonly #backlogs: BacklogRetention;

  /** `hints` holds the hinted writes (writes awaiting delivery to a leader) that were read from disk at startup. */
  constructor(deps: ReplicationProtocolDeps, hints: readonly Hint[]) {
    const context = new ReplicationProtocolContext(deps);
    this.#context = context;
    this.#leader = new Leader(context, (leader) => new CatchUpSender(context, leader));
    this.#follower = new Follower(context, this.#leader, (replica, released) =>
      this.#elections.startElection(replica, 'hand-over', released),
    );
    this.#elections = new Elections(context, this.#leader, this.#follower);
    this.#backlogs = new BacklogRetention(context, this.#leader);
    this.handOvers = new HandOverScheduler(context, this.#leader);
    this.maintenance = new ReplicaMaintenance(context, this.#leader, this.#follower, () => this.handOvers.wake());
    this.split = new PartitionSplit(context, this.#leader, this.maintenance);
    this.hints = new HintedHandoff(context, this.#leader, hints);
  }

  /**
   * Sets a partition's replica set, at startup or after the set has changed. A change ends the partition's current Raft
   * term. `found` describes the local replica:
   * - its stored state, if it is on disk;
   * - `new`, if no node has data for the partition yet;
   * - `undefined`, if it must stay empty until a leader rebuilds it.
   */
  place(
    partition: number,
    placement: ReplicaConfiguration,
    found: PartitionStateAtStartup | 'new' | undefined,
    nowMs: number,
  ): void {
    this.#context.nowMs = nowMs;
    const { store, node, placements, replicas } = this.#context;
    const known = replicas.get(partition);
    if ((placements.get(partition)?.number ?? -1) >= placement.number) return;
    placements.set(partition, placement);
    const kind = known?.role.kind;
    const goesOn = known !== undefined && (this.split.takeResigned(known) || kind === 'leader' || kind === 'candidate');
    if (known !== undefined) {
      this.#leader.stepDown(known, this.#successorUnder(partition, placement));
      this.#context.stopFollowing(known, this.#context.options.leaseMs);
    }
    const create = (): Replica =>
      new Replica(partition, placement, this.#context.stamp(), new Backlog(store, ZERO_POSITION));
    if (!placement.replicas.some((replica) => replica.node === node)) {
      if (known !== undefined) this.#context.onDropped(known, placement);
      else if (typeof found === 'object') {
        const stored = create();
        stored.restore(found.mark, found.backlog, found.quiet, found.history);
        this.#context.onDropped(stored, placement);
      }
      if (known !== undefined) store.drop(partition);
      replicas.delete(partition);
      return;
    }
    const replica = known ?? create();
    replica.placement = placement;
    replicas.set(partition, replica);
    if (known === undefined) this.#initReplica(replica, found);
    // If this node was the leader or a candidate under the previous replica set, start an election immediately. The
    // node need not wait for its own leader lease to expire, because that lease only stops followers from voting for
    // other nodes.
    if (goesOn) this.#elections.startElection(replica, 'placement');
    this.#elections.onPlacement(replica);
  }

  connected(node: number): void {
    this.#leader.connected(node);
  }

  /** Called when both directions of the connection to `node` are lost. */
  disconnected(node: number, nowMs: number): void {
    this.streamEnded(node, nowMs);
    this.leaderGone(node, nowMs);
  }

  /** Called when the replication stream to `node` breaks. The messages most recently sent on it may have been lost. */
  streamEnded(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leader.disconnected(node);
  }

  /** Called when the replication stream that this node receives from the leader `node` ends. */
  leaderGone(node: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#follower.disconnected(node);
  }

  /** The leader known to the local replica, if there is one. */
  leaderOf(partition: number): number | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind === 'leader') return this.#context.node;
    return role?.kind === 'follower' ? role.incoming.from : undefined;
  }

  /** Returns the term of the leader that `leaderOf` returns. */
  termOf(partition: number): Term | undefined {
    const role = this.#context.replicas.get(partition)?.role;
    if (role?.kind === 'leader') return role.state.term;
    return role?.kind === 'follower' ? role.term : undefined;
  }

  get overview(): ReplicationOverview {
    return replicationOverviewOf(this.#context);
  }

  /** The current extension of timeouts (`adaptive-timeout.ts`). */
  get extraTimeoutMs(): number {
    return this.#context.timeouts.extraMs;
  }

  get isPlaced(): boolean {
    return this.#context.placements.size > 0;
  }

  /**
   * Whether this node's replica of the partition is complete and is a voting replica. A non-voting replica does not
   * qualify, because writes commit without waiting for it and it may be stale. Neither does a replica that a full copy
   * is overwriting, because it may have only a part of a collection, nor one that is suspended for lack of disk space.
   */
  hasCompleteReplica(partition: number): boolean {
    const replica = this.#context.replicas.get(partition);
    if (replica?.counts(this.#context.node) !== true) return false;
    const { copy, role } = replica;
    const isOverwritten = role.kind === 'follower' && role.copying !== undefined && role.copying.staged === undefined;
    if (isOverwritten) return this.#context.flaws.answersBetweenPieces;
    if (this.#isSuspended(replica)) return false;
    return copy.state === 'whole' || copy.state === 'old';
  }

  #isSuspended({ role }: Replica): boolean {
    const context = this.#context;
    return role.kind === 'follower' && role.copying !== undefined && context.hasCondition(context.node, NO_ROOM_FLAG);
  }

  /** Whether a local replica has received part of a full copy, which it will apply only once the copy is complete. */
  get hasStagedCopy(): boolean {
    const replicas = [...this.#context.replicas.values()];
    return replicas.some(({ role }) => role.kind === 'follower' && role.copying?.staged !== undefined);
  }

  /**
   * The commit index of this node as a leader. All partitions that it leads share one sequence of log indexes, so this
   * value applies to each of them.
   */
  get committed(): number {
    return this.#context.ownStream.committed;
  }

  receive(from: number, message: Message, nowMs: number): void {
    this.#context.nowMs = nowMs;
    switch (message.type) {
      case 'append':
        if (message.receipt !== undefined) this.#leader.onAck(from, piggybackedAckToAckMessage(message.receipt));
        return this.#follower.onAppend(from, message);
      case 'ack':
        return this.#leader.onAck(from, message);
      case 'ballot':
        return this.#elections.onBallot(from, message);
      case 'hints':
        return this.hints.onMessage(from, message);
    }
  }

  /**
   * Whether the protocol has no timed work pending. While this is true, the caller may stop calling `tick` until the
   * next event.
   */
  get isIdle(): boolean {
    const { mayLackLeaders, outbox } = this.#context;
    return (
      !mayLackLeaders && !outbox.hasAckToResend && this.#leader.isIdle && this.handOvers.isIdle && this.hints.isEmpty
    );
  }

  /**
   * Advances the protocol's timers. `sleptMs` is how long the caller deliberately suspended these calls while idle, so
   * that the gap is not mistaken for a stall.
   */
  tick(nowMs: number, sleptMs = 0): void {
    this.#context.nowMs = nowMs;
    const stalledMs = this.#context.timeouts.tick(nowMs, sleptMs);
    this.#leader.tick(stalledMs);
    this.#elections.tick(stalledMs);
    this.hints.tick();
    this.#context.outbox.repeatAcks(nowMs);
    this.#backlogs.tick();
  }

  /**
   * Stores a write as a hint (hinted handoff) on this node and on the nodes in `others`. The hint is kept until the
   * leader has committed the write. Once `disks` nodes, including this one, have the hint on disk, a notification that
   * `token` identifies is queued for the caller.
   */
  keepHint(hint: Hint, disks: number, others: readonly number[], token: number): void {
    const { node, outbox } = this.#context;
    const nodes = new Set<number>();
    this.hints.keepOn(hint, disks > 1 ? others : [], (holder) => {
      if (nodes.add(holder).size < disks || !nodes.has(node)) return;
      this.hints.release(hint.id);
      outbox.notify({ type: 'committed', token });
    });
  }

  /**
   * Records the lowest timestamp of any write that other nodes may still send to a leader, as announced by those nodes.
   * Tombstones from that time on must be kept. `stamp` is infinite if there are no other nodes.
   */
  observeSmallest(stamp: number): void {
    this.#context.horizon.observe(stamp);
  }

  /**
   * Returns the partition's tombstone garbage-collection threshold: tombstones with older timestamps count as absent
   * and may be dropped.
   */
  horizonOf(partition: number): number {
    const replica = this.#context.replicas.get(partition);
    return replica === undefined ? 0 : tombstonePurgeHorizonOf(replica.copy);
  }

  /**
   * The timestamp below which all replicas on this node may garbage-collect tombstones. It is 0 while any of those
   * replicas is incomplete, and infinite if the node has no replicas. An incomplete replica that waits for disk space
   * does not count: it serves no reads, and the tombstones may be what does not fit.
   */
  get lowestHorizon(): number {
    const horizonOf = (replica: Replica): number => {
      if (replica.copy.state === 'whole') return tombstonePurgeHorizonOf(replica.copy);
      return replica.copy.state === 'behind' && this.#isSuspended(replica) ? Infinity : 0;
    };
    return [...this.#context.replicas.values()].reduce((min, replica) => Math.min(min, horizonOf(replica)), Infinity);
  }

  durable(batch: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    this.#leader.durable(batch);
    this.#follower.durable(batch);
    const { node, outbox } = this.#context;
    if (outbox.holdsMessages) for (const message of outbox.release(batch, node)) this.receive(node, message, nowMs);
  }

  /**
   * Whether a call of `durable` may wait for the next acknowledgement: one is expected, and until then a sync can
   * neither commit an append nor release a message. This may be asked at any time, even during another call.
   */
  get mayPostponeDurable(): boolean {
    return !this.#follower.owesAcks && !this.#context.outbox.holdsMessages && this.#leader.awaitsFollowers;
  }

  /**
   * Called when a request to the partition's leader times out. Starts a pre-vote, as an election timeout does in Raft.
   */
  suspect(partition: number, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const { busy, replicas } = this.#context;
    const replica = replicas.get(partition);
    if (replica?.role.kind !== 'follower' || busy.isBusy(replica.role.incoming.from, nowMs)) return;
    this.#elections.startPreVote(replica);
  }

  /** Whether commands may run here now. Otherwise the host holds or forwards them. */
  canRun(partition: number): boolean {
    return this.#leaderStateOf(partition)?.runsCommands === true;
  }

  /**
   * Whether this node is the partition's active leader and has recently been acknowledged by a majority of the
   * replicas.
   */
  hasRecentQuorum(partition: number): boolean {
    const state = this.#leaderStateOf(partition);
    if (state?.runsCommands !== true) return false;
    const { nowMs, options, timeouts } = this.#context;
    const confirmedMs = state.group?.confirmedMs ?? Number.NEGATIVE_INFINITY;
    return nowMs - confirmedMs < options.leaseMs + timeouts.extraMs;
  }

  /**
   * Replicates a command's changes, and returns the number of the append (replication batch) that carries them. For a
   * forwarded request, also pass the request's id and reply. If the request is retried after a failover, the new leader
   * returns that same reply. `others` are the replies of further requests, which are committed with these changes.
   */
  wrote(
    partition: number,
    changes: RecordChangesByteRange,
    id?: RequestId,
    reply?: SavedReply,
    others?: readonly ReplyWithRequestId[],
  ): number {
    return this.#leader.append(
      this.#requireLeaderState(partition),
      changes,
      requestsToReplicateWithEntry(partition, id, reply, others),
    );
  }

  /**
   * Checks whether a retried request has already been executed. The result's `was` field is one of:
   * - `new`: the request has not been executed, and may run now.
   * - `done`: it has been executed. Its saved reply, if any, may be sent once log index `number` is committed.
   * - `lost`: the outcome is unknown, because the record of executed requests does not reach back far enough.
   */
  lookUpRetry(partition: number, id: RequestId, firstSent: number): RetriedRequestStatus {
    const { replica, term } = this.#requireLeaderState(partition);
    const found = this.#context.flaws.requestsForgotten
      ? ({ was: 'new' } as const)
      : replica.requests.find(id, firstSent);
    // If the request was executed in an earlier term, return log index 0, so that its reply is sent without waiting.
    // The request is already committed: before serving requests, a leader commits an entry of its own term (invariant
    // I8), which commits all earlier entries.
    if (found.was !== 'done') return { was: found.was, number: 0, reply: EMPTY_SAVED_REPLY };
    const { at, reply, was } = found;
    return { was, number: compareTerms(at.term, term) === 0 ? at.number : 0, reply };
  }

  /**
   * Waits for the partition's log to be committed up to index `number`, then queues a notification for the caller.
   * `token` identifies that notification.
   */
  whenWritten(partition: number, number: number, token: number): void {
    this.#leader.wait(this.#requireLeaderState(partition), number, token);
  }

  /**
   * Waits until the reply to a read may be sent, then queues a notification that `token` identifies. The read has
   * already fetched its value. Its reply must wait for two conditions:
   * 1. The last write to the keys that were read, at log index `number`, is committed.
   * 2. This node is confirmed as the leader, either by its lease or by a round trip to a majority (Raft's ReadIndex).
   *    With `isStrict`, only the round trip counts.
   */
  whenRead(partition: number, number: number, token: number, isStrict: boolean, nowMs: number): void {
    this.#context.nowMs = nowMs;
    const state = this.#requireLeaderState(partition);
    const canReadUnderLease =
      this.#context.flaws.readsUnconfirmed || (!isStrict && this.#leader.hasLease(state, nowMs));
    // Wait at most for this partition's last write. All partitions share one sequence of log indexes, so a higher
    // `number` may belong to another partition's entry, which this partition's followers would never receive.
    this.#leader.wait(state, canReadUnderLease ? Math.min(number, state.touched) : this.#leader.confirm(state), token);
  }

  /**
   * Whether this node may serve a linearizable read without contacting followers. That requires it to be the active
   * leader and to have held the leader lease at time `askedMs`. `askedMs` may be any time between the read's arrival
   * and now.
   */
  canReadUnderLease(partition: number, askedMs: number): boolean {
    const state = this.#leaderStateOf(partition);
    return (
      state?.runsCommands === true && (this.#leader.hasLease(state, askedMs) || this.#context.flaws.readsUnconfirmed)
    );
  }

  /**
   * Returns the last time at which a majority confirmed this node as the partition's leader, or -Infinity if it does
   * not serve the partition. No other leader had been elected by then. Like a read, the call triggers a lease renewal.
   */
  renewLease(partition: number, nowMs: number): number {
    const state = this.#leaderStateOf(partition);
    if (state?.serves !== true) return Number.NEGATIVE_INFINITY;
    this.#leader.hasLease(state, nowMs);
    return state.group?.confirmedMs ?? Number.NEGATIVE_INFINITY;
  }

  /**
   * Returns the log index of the last write to a partition that this node leads. If there was no write in the current
   * term, returns the term's first index.
   */
  lastAppendOf(partition: number): number {
    return this.#requireLeaderState(partition).touched;
  }

  /**
   * Returns the nodes that are known to have the partition's log up to index `number`, by default up to the commit
   * index. Returns an empty list if this node does not lead the partition.
   */
  replicasWith(partition: number, number: number = Number.POSITIVE_INFINITY): readonly number[] {
    const state = this.#leaderStateOf(partition);
    return state === undefined ? [] : this.#leader.replicasWith(state, number);
  }

  /**
   * Whether this node has given up a leadership while it still had uncommitted log entries. Calling this resets the
   * flag.
   */
  takeAbandoned(): boolean {
    return this.#leader.takeAbandoned();
  }

  /**
   * Transfers leadership of the partition to `successor`, once all log entries are committed and that node has received
   * them.
   */
  handOver(partition: number, successor: number): void {
    const state = this.#leaderStateOf(partition);
    if (state !== undefined) this.#leader.handOver(state, successor);
  }

  /**
   * Builds the outgoing replication messages and acknowledgements. Call it at the end of each event-loop iteration.
   * Returns false if there was nothing to do: no message is ready, no leadership has ended, and `committed` is the
   * same.
   */
  flush(nowMs: number): boolean {
    const { options, outbox, store } = this.#context;
    const { needsFlush } = this.#leader;
    this.#context.nowMs = nowMs;
    if (needsFlush) this.#leader.flush();
    if (!outbox.hasMessages) return needsFlush;
    outbox.sendAcks(nowMs + options.leaseMs / 2);
    outbox.seal(store.batch);
    return true;
  }

  takeMessages(): readonly OutgoingMessage[] {
    return this.#context.outbox.takeSent();
  }

  takeNotices(): readonly ReplicationNoticeToLocalNode[] {
    return this.#context.outbox.takeNotices();
  }

  /**
   * Picks the partition's next leader when a new replica set no longer gives this node a vote. Returns the first
   * caught-up follower that has a vote in the new set. Returns `undefined` if there is none, or if this node keeps its
   * vote.
   */
  #successorUnder(partition: number, { replicas }: ReplicaConfiguration): number | undefined {
    const counted = replicas.filter(({ counts }) => counts).map(({ node }) => node);
    if (counted.includes(this.#context.node)) return undefined;
    return counted.find((node) => this.#leader.streamTo(node)?.isCaughtUp(partition));
  }

  #initReplica(replica: Replica, found: PartitionStateAtStartup | 'new' | undefined): void {
    const { store, graceEndMs, node, options } = this.#context;
    if (found === 'new')
      replica.copy = { state: 'whole', at: ZERO_POSITION, commit: ZERO_POSITION, horizon: 0, stream: undefined };
    else if (found !== undefined) replica.restore(found.mark, found.backlog, found.quiet, found.history);
    replica.base = found === 'new' || found?.base === undefined ? 0 : found.base;
    this.#context.mayLackLeaders = true;
    replica.role = {
      kind: 'leaderless',
      dueMs: Math.max(graceEndMs, this.#context.nowMs) + options.leaseMs * replica.rank(node),
    };
    store.markPartition(replica.partition, replica.mark);
  }

  #leaderStateOf(partition: number): LeaderState | undefined {
    return this.#leader.byPartition.get(partition);
  }

  #requireLeaderState(partition: number): LeaderState {
    const state = this.#leaderStateOf(partition);
    assert(state !== undefined, 'I8: commands run only at the leader');
    return state;
  }
}
