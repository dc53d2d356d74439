/**
 * Log replication (Raft §5.3) for all partitions that this node leads. The leader sends *appends* (AppendEntries
 * messages), counts their acknowledgements, and reports commits to the rest of the node.
 *
 * 1. The log entries of one event-loop turn form one append, or several if they are large. Appends are numbered in a
 *    single sequence for all partitions and followers.
 * 2. A lagging follower receives a partition's new entries from the moment that it is sent a catch-up message or the
 *    first chunk of a full copy. Until the catch-up message, a key's first patch is replaced with the whole record.
 * 3. An append is sent before it is on the local disk, so that the leader and its followers sync in parallel. Sending
 *    to followers that are not needed for a majority may be delayed (`append-batcher.ts`).
 * 4. When the leader steps down in a partition, it says so in its next append to each follower. Otherwise the follower
 *    would apply that append's commit index to the partition too, and treat its uncommitted entries as committed.
 * 5. The store's trailing entries are added before an append closes, and before a term ends.
 */
// oxlint-disable max-lines -- appends, commits and the end of a term share one state, and call each other
import { assert } from '@torc/base/assert';
import { PartitionMap } from '../../ring/partition-map.ts';
import type { RecordChangesByteRange, TrailingScope } from '../changes.ts';
import { CommitTracker, type ReplicaSetCommitState, isCommitted } from './commits.ts';
import { AppendBatcher } from './append-batcher.ts';
import { roomBeforeEntry } from './entry-requests.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import { LeaderState, type CommitWaiter } from './leader-state.ts';
import { compareReplicationStreamIds, stateAfterLeavingReplicationStream } from '../persisted-state.ts';
import {
  type Ack,
  NO_ROOM_FLAG,
  type ReplicatedRequest,
  type ReplicaStateForNewLeader,
  type FollowerRecordsToMerge,
  type PartitionTerm,
} from '../messages.ts';
import type { OutgoingStream, DivergedFollowerRepairMode } from './outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import { OutgoingStreams } from './streams.ts';
import { compareTerms, type Term } from '../term.ts';

/**
 * Once an append reaches this size, no more entries are added to it. This keeps it within the reusable buffers of the
 * sender and the receiver.
 */
const FULL_APPEND_BYTES = 96 * 1024;

/** The leader's side of catch-up, implemented by `CatchUpSender`. */
export interface CatchUpDriver {
  /**
   * Continues the catch-up of each partition in which the stream's follower lags. The resulting data is added to the
   * next replication message for that follower.
   */
  advance(stream: OutgoingStream): void;
  /** Handles a follower's report of its replica's state, sent in reply to a probe of the current term. */
  onInventory(stream: OutgoingStream, partition: number, inventory: ReplicaStateForNewLeader): void;
  /** Merges a page of records from a follower's `old` copy (restored or pre-upgrade data) into the leader's copy. */
  onOffer(stream: OutgoingStream, state: LeaderState, offer: FollowerRecordsToMerge): void;
  /** Runs the checks that depend on the nodes' conditions. */
  tick(): void;
  /** Called once per term, when the leader of a partition starts to accept commands. */
  onServing(state: LeaderState, streams: Iterable<OutgoingStream>): void;
}

interface Written {
  readonly batch: number;
  readonly number: number;
}

export class Leader {
  readonly byPartition: PartitionMap<LeaderState> = new PartitionMap();
  /** The time at which the leader's lease was last checked in order to serve a read. */
  #readMs: number = Number.NEGATIVE_INFINITY;
  readonly #context: ReplicationProtocolContext;
  readonly #commits: CommitTracker;
  readonly #batcher: AppendBatcher;
  readonly #catchUp: CatchUpDriver;
  readonly #states = new Set<LeaderState>();
  readonly #streams = new OutgoingStreams();
  readonly #unsynced: Written[] = [];
  /**
   * The partitions in which an operation began to wait during this event-loop turn, for an append that is already
   * committed. No later commit would end that wait, so the end of the turn does.
   */
  readonly #waiting: LeaderState[] = [];
  #streamCount: number;
  /**
   * The next time at which the leader checks that a majority of each partition's replicas still responds. While any
   * partition is holding back new commands, this check runs on every timer tick.
   */
  #reviewMs = 0;
  /**
   * The earliest time at which the leader may have to send a heartbeat to an idle follower. A heartbeat tells the
   * follower the commit index and renews the leader's lease.
   */
  #announceMs = 0;
  /**
   * Progress that has already been sent to all followers, used to decide whether they need a heartbeat. `committed` is
   * the commit index that they were sent. `readMs` is the time of the latest read that was followed by a message to
   * each of them; such messages renew the leader's lease.
   */
  readonly #announced = { committed: 0, readMs: Number.NEGATIVE_INFINITY };
  #hasAbandoned = false;
  /** The highest log index that has been synced to this node's own disk. */
  synced = 0;
  /** Whether the append being assembled has been given its number. */
  #isAppendOpen = false;
  #turnHasAppend = false;
  /** Whether the leader has written to the local disk during the current event-loop turn. */
  #isDirty = false;
  readonly #onAdvance = (group: ReplicaSetCommitState): void => {
    this.#context.timeouts.observe(group.advancedMs - group.confirmedMs);
    if (group.busy.size > 0) for (const state of group.busy) this.#runCommitWaiters(state);
  };

  constructor(context: ReplicationProtocolContext, createCatchUp: (leader: Leader) => CatchUpDriver) {
    this.#context = context;
    this.#streamCount = context.streamsBefore;
    this.#commits = new CommitTracker(context.flaws);
    this.#batcher = new AppendBatcher(context);
    this.#catchUp = createCatchUp(this);
  }

  /** Starts a new stream to `node`, ending any previous one. */
  connected(node: number): void {
    this.disconnected(node);
    this.#streamCount += 1;
    const stream = this.#streams.open(node, { boot: this.#context.boot, count: this.#streamCount });
    // If the replication protocol was restarted without restarting the process, the follower may still be using the
    // stream from before the restart. Send an empty message on the new stream. It tells the follower that the old
    // stream and this node's earlier terms have ended.
    if (this.#context.streamsBefore > 0) stream.forceSend();
    for (const state of this.#states) {
      if (!state.replica.holds(node)) continue;
      state.streams = [...state.streams, stream];
      stream.setProgress(state.partition, { phase: 'needs-probe', fromMs: 0 });
    }
  }

  disconnected(node: number): void {
    const stream = this.streamTo(node);
    if (stream === undefined) return;
    this.#streams.end(stream);
    for (const partition of stream.partitions) {
      const state = this.byPartition.get(partition);
      if (state !== undefined) state.streams = state.streams.filter((other) => other !== stream);
      this.#regroup(partition);
    }
    const isCounted = this.#states.values().some(({ group }) => group?.followers.includes(stream));
    assert(!isCounted || this.#context.flaws.countsRemoved, 'I7: an ended stream counts towards no commit');
  }

  streamTo(node: number): OutgoingStream | undefined {
    return this.#streams.to(node);
  }

  /** Whether the leader has no pending work or timeout, so that it needs no ticks. */
  get isIdle(): boolean {
    const { lagging, pending } = this.#streams;
    if (this.#commits.active.length + lagging.size + pending.length > 0) return false;
    return this.#batcher.isEmpty && !this.#isHeartbeatDue() && !this.#context.mayNeedSuspension;
  }

  /**
   * Starts a term as leader. Followers that voted have already reported their replicas' state; the others are probed
   * for it.
   */
  becomeLeader(replica: Replica, term: Term, votes: ReadonlyMap<number, ReplicaStateForNewLeader>): void {
    const { store, node, nowMs, ownStream } = this.#context;
    const { partition } = replica;
    assert(term.node === node, 'I2: a node leads only in its own terms');
    assert(votes.size >= replica.votesNeeded && votes.has(node), 'I2: a majority has voted, including the leader');
    assert(this.byPartition.get(partition) === undefined, 'I2: the previous term has ended');
    assert(compareTerms(replica.copy.at.term, term) < 0, 'I6: a new term lies after the position of the copy');
    const first = this.openAppend();
    this.#isDirty = true;
    const copy = stateAfterLeavingReplicationStream(replica.copy);
    // `horizon` is the timestamp below which tombstones may be purged. This replica may already have purged such
    // tombstones, so they may be missing from any full copy that it sends. Followers need to know that, so the
    // announced `horizon` must be at least as high as this replica's.
    ownStream.horizon = Math.max(ownStream.horizon, copy.horizon);
    replica.copy = { ...copy, at: { term, number: first }, stream: ownStream };
    store.markPartition(partition, replica.mark);
    const state = new LeaderState(replica, term, first, nowMs);
    state.isFrozen = this.#context.isFrozen(partition);
    this.#states.add(state);
    this.byPartition.set(partition, state);
    replica.role = { kind: 'leader', state };
    this.#context.reviewed.add(replica);
    state.streams = [...this.#streams.all].filter(({ to }) => to !== node && replica.holds(to));
    for (const stream of state.streams) {
      const inventory = votes.get(stream.to);
      stream.setProgress(
        partition,
        inventory === undefined ? { phase: 'needs-probe', fromMs: 0 } : { phase: 'catching-up', inventory },
      );
    }
    this.#regroup(partition);
  }

  /**
   * Adds a command's changes to the append being assembled, and returns that append's number. A trailing entry has no
   * patches, and needs no room of its own: it is small, and `changeBytes` is well below an append's limit.
   */
  append(
    state: LeaderState,
    changes: RecordChangesByteRange,
    requests: readonly ReplicatedRequest[] = [],
    isTrailing = false,
  ): number {
    const { flaws, options, store } = this.#context;
    const needsWhole = this.#streams.lagging.size > 0 && state.isSendingPieces && !flaws.patchesBeforeJoin;
    const whole = needsWhole && !isTrailing ? store.expandPatches(changes) : changes;
    const sizeBytes = whole.end - whole.start;
    assert(sizeBytes <= options.messageBytes, 'the changes of one command fit into an append');
    if (!isTrailing) {
      if (store.trailing?.hasDeferred === true) this.#appendTrailingEntries('written');
      if (this.#streams.pending.length > 0)
        this.#makeRoom(roomBeforeEntry(sizeBytes, requests, options.messageBytes), 'earlier');
    }
    const { backlog, partition, replica, term, group } = state;
    const { words, start, end } = changes;
    assert(group !== undefined, 'I7: a led partition is in a commit group');
    assert(backlog === replica.backlog, 'the backlog of a leader is not replaced');
    const number = this.openAppend();
    this.#isDirty = true;
    if (isCommitted(state, state.touched) && state.waits.length === 0) state.waitingSinceMs = this.#context.nowMs;
    assert(number >= state.touched, 'I6: entries follow the order of their appends');
    state.touched = number;
    state.writes += 1;
    group.touched = number;
    group.awaited = number;
    this.#commits.activate(group, this.synced);
    backlog.addRange(number, words, start, end);
    if (backlog.isOver(options.backlogBytes)) replica.trim(options.backlogBytes);
    for (const request of requests) {
      replica.logRequest(request, { term, number }, this.#context.stamp(), options);
      this.#context.replyBudget.added(request.reply.length);
    }
    for (const stream of state.streams) {
      if (!stream.carries(partition)) continue;
      stream.addEntry(partition, whole !== changes && stream.isSendingPieces(partition) ? whole : changes, requests);
    }
    return number;
  }

  #appendTrailingEntries(scope: TrailingScope): void {
    for (const { partition, changes } of this.#context.store.trailing?.takeEntries(scope) ?? []) {
      const state = this.byPartition.get(partition);
      assert(this.#isAppendOpen, 'trailing entries join the append of the entries that they describe');
      assert(state !== undefined, 'trailing entries are added within their term');
      // No client waits for a trailing entry, so it must not hasten a deferred append.
      this.#unawaited(state, () => this.append(state, changes, [], true));
    }
  }

  /** Like `append`, for changes whose commit no client waits for. They may be deferred until `sendDeferred`. */
  appendUnawaited(state: LeaderState, changes: RecordChangesByteRange): number {
    return this.#unawaited(state, () => this.append(state, changes));
  }

  #unawaited({ group }: LeaderState, append: () => number): number {
    const awaited = group?.awaited ?? 0;
    const number = append();
    if (group !== undefined) group.awaited = awaited;
    return number;
  }

  /** Sends all deferred appends at the end of this turn, including the one being assembled. */
  sendDeferred(): void {
    for (const group of this.#commits.active) group.awaited = group.touched;
    this.#batcher.release();
  }

  /**
   * Waits for append `number` to commit. A numeric token is then reported to the host node, and a callback is called.
   */
  wait(state: LeaderState, number: number, token: CommitWaiter['token']): void {
    const { group, waits } = state;
    if (waits.length === 0) state.waitingSinceMs = this.#context.nowMs;
    // A read may need an append that was deferred because its writes were acknowledged as hints.
    if (typeof token === 'number' && group !== undefined && group.awaited < Math.min(number, group.touched))
      this.sendDeferred();
    // Keep `waits` sorted by log index. The new item does not always belong at the end, because a read may wait for a
    // lower index than the last queued write does.
    let at = waits.length;
    while (at > 0 && (waits[at - 1] as CommitWaiter).number > number) at -= 1;
    if (at === waits.length) waits.push({ number, token });
    else waits.splice(at, 0, { number, token });
    this.#markBusy(state);
    if (state.hasFinishedWait || !(isCommitted(state, number) || this.#context.flaws.answersEarly)) return;
    state.hasFinishedWait = true;
    this.#waiting.push(state);
  }

  #markBusy(state: LeaderState): void {
    const { group } = state;
    if (group === undefined) return;
    group.busy.add(state);
    this.#commits.activate(group, this.synced);
  }

  /** Forces an append, and returns its number. Its commit proves that this node still leads (Raft's ReadIndex). */
  confirm({ partition, streams }: LeaderState): number {
    for (const stream of streams) if (stream.carries(partition)) stream.forceSend();
    return this.openAppend();
  }

  /**
   * Whether the leader's lease is valid at the time `askedMs`. If so, the leader may serve a read without contacting
   * its followers. `askedMs` must not be earlier than the arrival of the read.
   */
  hasLease(state: LeaderState, askedMs: number): boolean {
    this.#readMs = askedMs;
    return askedMs < this.leaseEndMs(state);
  }

  /**
   * Returns the time at which the leader's lease ends. No other leader can be elected before then (I5). Only 90 % of
   * the lease duration is used, to leave a margin for clock drift.
   */
  leaseEndMs({ group }: LeaderState): number {
    return (group?.confirmedMs ?? Number.NEGATIVE_INFINITY) + 0.9 * this.#context.options.leaseMs;
  }

  /**
   * Returns the nodes that are known to have the append with this `number` on disk. Pass Infinity to ask about the last
   * committed append.
   */
  replicasWith({ group }: LeaderState, number: number): number[] {
    this.#batcher.suspend();
    // Use the commit index only if the caller gave no log index of its own. The commit index can decrease when a
    // follower stops counting towards commits, and may then be lower than the index of the caller's write.
    const upTo = Number.isFinite(number) ? number : (group?.committed ?? 0);
    const followers = group?.followers.filter(({ acked }) => acked >= upTo) ?? [];
    return [...(this.synced >= upTo ? [this.#context.node] : []), ...followers.map(({ to }) => to)];
  }

  onAck(from: number, ack: Ack): void {
    const stream = this.streamTo(from);
    if (stream === undefined || compareReplicationStreamIds(stream.name, ack.stream) !== 0) return;
    const caughtUp = stream.ack(ack.number, ack.echoMs);
    stream.timeRoundTrip(ack.echoMs, this.#context.nowMs);
    if (this.#commits.active.length > 0) this.#commits.isOutdated = true;
    for (const probe of ack.rejected) this.#onRejected(stream, probe, ack.number);
    for (const { partition, term, inventory } of ack.inventories) {
      const state = this.byPartition.get(partition);
      if (state === undefined || compareTerms(state.term, term) !== 0) continue;
      this.#catchUp.onInventory(stream, partition, inventory);
    }
    for (const offer of ack.offers) {
      const state = this.byPartition.get(offer.partition);
      if (state !== undefined) this.#catchUp.onOffer(stream, state, offer);
    }
    for (const partition of caughtUp) {
      if (stream.isCaughtUp(partition)) this.#context.outbox.notify({ type: 'caught-up', partition, node: from });
      this.#regroup(partition);
    }
  }

  durable(batch: number): void {
    while (this.#unsynced.length > 0 && (this.#unsynced[0] as Written).batch <= batch) {
      const { number } = this.#unsynced.shift() as Written;
      assert(number >= this.synced, 'I7: appends become durable in order');
      this.synced = number;
      this.#commits.isOutdated = true;
    }
  }

  /** Whether writes are uncommitted, and only a follower's acknowledgement can commit the next one. */
  get awaitsFollowers(): boolean {
    return this.#commits.awaitsFollowers(this.#context.ownStream.number);
  }

  /** False if `flush` would do nothing. */
  get needsFlush(): boolean {
    const { horizon, ownStream } = this.#context;
    const { lagging, pending } = this.#streams;
    if (this.#turnHasAppend || this.#commits.isOutdated || horizon.stamp > ownStream.horizon) return true;
    return pending.length + lagging.size + this.#waiting.length > 0;
  }

  /** Called at the end of an event-loop turn: advances catch-ups and commits, and sends the assembled append. */
  flush(): void {
    const { horizon, store, ownStream } = this.#context;
    const { lagging, pending } = this.#streams;
    if (store.trailing?.hasDeferred === true) this.#appendTrailingEntries('all');
    if (lagging.size > 0) for (const stream of lagging) this.#catchUp.advance(stream);
    if (horizon.stamp > ownStream.horizon) this.#raiseHorizon();
    if (this.#turnHasAppend) this.#trackOwnSync(ownStream.number);
    this.#commits.advance(this.synced, this.#context.nowMs, this.#onAdvance);
    for (let state = this.#waiting.shift(); state !== undefined; state = this.#waiting.shift()) {
      state.hasFinishedWait = false;
      if (state.waits.length > 0) this.#runCommitWaiters(state);
    }
    const committed = this.#commits.upTo(ownStream.number);
    assert(committed >= ownStream.committed, 'I7: the commit number never falls');
    assert(committed <= ownStream.number, 'I7: only existing appends are committed');
    assert(this.synced <= ownStream.number, 'I7: only existing appends are durable');
    ownStream.committed = committed;
    if (this.#isDirty) store.markStream(ownStream);
    this.sendAppend();
    if (pending.length > 0) this.#streams.endTurn();
    this.#turnHasAppend = false;
    this.#isDirty = false;
  }

  /**
   * The number of the last append sent. This excludes the append being assembled, which may still grow and so must not
   * be reported as committed.
   */
  #lastSent(): number {
    return this.#context.ownStream.number - (this.#isAppendOpen ? 1 : 0);
  }

  /**
   * Advances the timestamp below which tombstones may be purged. No tombstone is purged until all replicas know the new
   * timestamp. If the leader has written nothing in this event-loop turn, it sends an empty replication message to
   * announce the timestamp.
   */
  #raiseHorizon(): void {
    const { horizon, probe, ownStream } = this.#context;
    ownStream.horizon = horizon.stamp;
    probe.reached('leader: the horizon rose');
    if (this.#isDirty) return;
    for (const stream of this.#streams.partners) stream.forceSend();
    this.openAppend();
    this.#isDirty = true;
  }

  /** Sends the append being assembled. Later entries get the next append number. */
  sendAppend(scope: TrailingScope = 'all'): void {
    const { nowMs, outbox, ownStream, store } = this.#context;
    if (store.trailing?.hasDeferred === true) this.#appendTrailingEntries(scope);
    this.#isAppendOpen = false;
    if (this.#streams.pending.length === 0) return;
    const { committed, horizon, number } = ownStream;
    const head = { number, committed, horizon, sentMs: nowMs, stamp: this.#context.stamp() };
    this.#batcher.plan(this.#streams.pending, this.#commits.active);
    for (const stream of this.#streams.pending) {
      const append = stream.append(head);
      if (append !== undefined) outbox.send(stream.to, append, stream.deferredBytes > 0);
    }
  }

  /**
   * Makes room for more entries: sends the replication message being assembled if it has grown beyond `maxBytes` or
   * `FULL_APPEND_BYTES` for any follower.
   */
  #makeRoom(maxBytes: number, scope: TrailingScope): void {
    for (const { sizeBytes } of this.#streams.pending) {
      if (sizeBytes > 0 && sizeBytes > Math.min(maxBytes, FULL_APPEND_BYTES)) return this.sendAppend(scope);
    }
  }

  /**
   * Steps down as the partition's leader. Commands that are waiting for a commit end with an unknown outcome, because
   * the next leader may either keep or undo their entries.
   */
  stepDown(replica: Replica, successor?: number): void {
    const { role, partition } = replica;
    if (role.kind !== 'leader') return;
    const { state } = role;
    assert(
      compareTerms(state.term, replica.promised) === 0,
      'I1: a leader steps down before it promises a higher term',
    );
    const { flaws, outbox } = this.#context;
    this.#appendTrailingEntries('all');
    if (state.touched > state.first && !isCommitted(state, state.touched)) this.#hasAbandoned = true;
    this.#commits.remove(state);
    this.#states.delete(state);
    this.byPartition.set(partition, undefined);
    for (const { token } of state.waits.splice(0))
      if (typeof token === 'number') outbox.notify({ type: 'unknown', token });
    for (const stream of state.streams) {
      if (!stream.leave(partition) || flaws.stepDownUnannounced) continue;
      stream.addStepDown(partition, stream.to === successor ? state.term : undefined);
    }
    this.#context.stopFollowing(replica, this.#context.electionMs(replica));
    outbox.notify({ type: 'left', partition });
  }

  takeAbandoned(): boolean {
    const hasAbandoned = this.#hasAbandoned;
    this.#hasAbandoned = false;
    return hasAbandoned;
  }

  /**
   * Starts a leadership transfer. It completes once the successor has every entry and all are committed, or times out.
   */
  handOver(state: LeaderState, successor: number): void {
    assert(successor !== this.#context.node, 'a leader hands over to another node');
    this.#reviewMs = 0;
    this.#batcher.release();
    state.isHolding = true;
    state.successor = successor;
    state.handOverEndMs = this.#context.nowMs + this.#context.options.stuckMs / 2;
    this.#markBusy(state);
    this.#runCommitWaiters(state);
  }

  /**
   * Runs the periodic checks. `stalledMs` is how long this process was paused. It does not count towards followers'
   * timeouts, because their replies may be waiting unread.
   */
  tick(stalledMs: number): void {
    const { nowMs, options } = this.#context;
    this.#catchUp.tick();
    if (nowMs >= this.#reviewMs) {
      this.#reviewMs = nowMs + options.leaseMs / 2;
      for (const group of this.#commits.active) this.#review(group, stalledMs);
    }
    // A group whose last wait has ended stays active until the next `advance`.
    if (this.#commits.active.length > 0) this.#commits.isOutdated = true;
    this.#batcher.release();
    if (nowMs >= this.#announceMs && this.#isHeartbeatDue()) this.#sendHeartbeats();
  }

  #review(group: ReplicaSetCommitState, stalledMs: number): void {
    const { nowMs, options } = this.#context;
    group.startClock(nowMs);
    // If this process was paused for long, restart the timer that measures the wait for a commit. Otherwise the next
    // check would mistake the pause for unresponsive followers. Short pauses are covered by the adaptive timeout.
    if (stalledMs > options.stuckMs) group.advancedMs = nowMs;
    // The partitions in `group` share one commit index. If it advanced recently, no write in the group has been waiting
    // long, so the quorum check can be limited to the partitions with pending work. Otherwise check every partition.
    const isStuck = nowMs - group.advancedMs > options.leaseMs;
    for (const state of isStuck ? group.partitions : group.busy) {
      if (this.#checkQuorum(state, stalledMs) === 'lost') this.stepDown(state.replica);
      else if (state.successor !== undefined) this.#runCommitWaiters(state);
      else if (state.isBusy) group.busy.add(state);
      else group.busy.delete(state);
      if (state.isHolding) this.#reviewMs = 0;
    }
  }

  #isHeartbeatDue(): boolean {
    const { committed, readMs } = this.#announced;
    return committed < this.#commits.upTo(this.#lastSent()) || readMs < this.#readMs;
  }

  /**
   * Sends an empty append to idle followers when one is needed: to tell them the latest commit number, or to renew the
   * leader's lease if reads have used it since the last append.
   */
  #sendHeartbeats(): void {
    const { nowMs, options } = this.#context;
    const committed = this.#commits.upTo(this.#lastSent());
    let nextMs = Number.POSITIVE_INFINITY;
    for (const stream of this.#streams.partners) {
      if (stream.sentCommit >= committed && stream.sentMs >= this.#readMs) continue;
      const quietMs = stream.sentMs + options.leaseMs / 4;
      if (nowMs >= quietMs) stream.forceSend();
      else nextMs = Math.min(nextMs, quietMs);
    }
    if (Number.isFinite(nextMs)) this.#announceMs = nextMs;
    else Object.assign(this.#announced, { committed, readMs: this.#readMs });
  }

  /**
   * Raft's CheckQuorum. A leader that gets no reply from a majority first holds back new commands. After a longer
   * timeout this returns `lost`, and the leader steps down.
   */
  #checkQuorum(state: LeaderState, stalledMs: number): 'held' | 'lost' {
    const { busy, nowMs, options, timeouts } = this.#context;
    const { replicas } = state.replica.placement;
    if (nowMs > state.handOverEndMs) state.successor = undefined;
    // The leader is waiting for a majority if an operation is waiting for a commit. It is also waiting if it has an
    // uncommitted write, even when no operation asked to be notified of that commit.
    const isWaiting = state.waits.length > 0 || (state.serves && !isCommitted(state, state.touched));
    const sinceMs = Math.max(state.waitingSinceMs, state.group?.advancedMs ?? 0);
    const waitedMs = isWaiting ? busy.waitedMs(replicas, sinceMs, nowMs) : 0;
    if (state.successor === undefined) state.isHolding = waitedMs > options.leaseMs + timeouts.extraMs;
    const stuckMs = options.stuckMs + timeouts.extraMs + stalledMs;
    const startingMs = state.serves ? 0 : busy.waitedMs(replicas, state.progressMs, nowMs);
    return Math.max(waitedMs, startingMs) > stuckMs ? 'lost' : 'held';
  }

  /**
   * Does the work that was waiting for a commit in this partition. A new leader starts to serve commands, waiting
   * operations are notified, and a pending leadership transfer or step-down is completed.
   */
  #runCommitWaiters(state: LeaderState): void {
    const { flaws, nowMs, outbox } = this.#context;
    const { partition, successor, term, waits } = state;
    if (!state.serves && isCommitted(state, state.gathered)) {
      state.serves = true;
      this.#context.onElected?.(partition);
      state.replica.electionAttempts = 0;
      this.#catchUp.onServing(state, state.streams);
      assert(state.replica.copy.state !== 'old', 'I4: a leader serves only after the merge of old copies');
      outbox.notify({ type: 'serves', partition, term });
    }
    let done = 0;
    while (done < waits.length && (flaws.answersEarly || isCommitted(state, (waits[done] as CommitWaiter).number)))
      done += 1;
    if (done > 0) state.waitingSinceMs = nowMs;
    for (const { token } of waits.splice(0, done)) {
      if (typeof token === 'number') outbox.notify({ type: 'committed', token });
      else token();
    }
    const isQuiet = waits.length === 0 && isCommitted(state, state.touched);
    if (state.isSuperseded && (isQuiet || !state.hasMajority)) return this.stepDown(state.replica);
    if (successor !== undefined && isQuiet) {
      const stream = this.streamTo(successor);
      if (stream?.isCaughtUp(partition) && stream.acked >= state.touched) this.stepDown(state.replica, successor);
    }
    if (!state.isBusy) state.group?.busy.delete(state);
  }

  /**
   * Repairs a caught-up follower whose records differ from the leader's. The follower does not count towards commits
   * until its copy is replaced.
   */
  diverged(partition: number, follower: number, repair: DivergedFollowerRepairMode): void {
    const [state, stream] = [this.byPartition.get(partition), this.streamTo(follower)];
    if (state === undefined || stream?.isCaughtUp(partition) !== true) return;
    stream.diverged.set(partition, repair);
    this.restartCatchUp(stream, state);
  }

  /**
   * Stops sending the partition's entries to a follower, and probes it. The probe is in the first append that omits
   * entries, because the follower's log position would otherwise advance without them.
   */
  restartCatchUp(stream: OutgoingStream, { partition, term }: LeaderState): void {
    // The follower still stores the entries of the open append.
    this.#appendTrailingEntries('all');
    stream.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
    stream.probe(partition, term);
    this.#regroup(partition);
  }

  /**
   * Handles a follower's rejection of a partition. If the follower has promised a higher term, this leadership ends.
   * Otherwise the follower is probed again.
   */
  #onRejected(stream: OutgoingStream, { partition, term }: PartitionTerm, acked: number): void {
    const state = this.byPartition.get(partition);
    const progress = stream.progressOf(partition);
    if (state === undefined || progress === undefined || this.#context.flaws.rejectionIgnored) return;
    state.replica.observeTerm(term);
    if (compareTerms(term, state.term) > 0) return this.#onHigherTerm(stream, state);
    // The follower's rejection is stale if it was sent before the follower received the catch-up message, or the
    // awaited piece of a full copy. Ignore it in that case.
    const { phase } = progress;
    const isSending = phase !== 'gathering' && 'number' in progress;
    if ((isSending && progress.number > acked) || phase === 'catching-up' || phase === 'needs-probe') return;
    // Wait before asking this follower for its state again. While the two nodes disagree on the replica set, it rejects
    // every such probe, and retrying at once would cause a busy loop. A follower without room rejects them for as long
    // as it deletes its records, and logs a little for each.
    const delayLeases = this.#context.hasCondition(stream.to, NO_ROOM_FLAG) ? 5 : 0.1;
    const fromMs = this.#context.nowMs + this.#context.options.leaseMs * delayLeases;
    stream.setProgress(partition, { phase: 'needs-probe', fromMs });
    this.#regroup(partition);
  }

  /**
   * Steps down once the appended writes are committed without this follower, so that their outcome is known. The
   * follower is often a rival that lost the same election. Any winner of a higher term needs the vote of a replica that
   * has these commits, so the delay is safe.
   */
  #onHigherTerm(stream: OutgoingStream, state: LeaderState): void {
    // Check this first: once the follower is no longer counted, writes that it helped to commit look uncommitted.
    if (!state.serves || isCommitted(state, state.touched)) return this.stepDown(state.replica);
    this.#context.probe.reached('leader: superseded with uncommitted writes');
    state.isSuperseded = true;
    // Stop counting this follower, and do not probe it again.
    stream.setProgress(state.partition, { phase: 'needs-probe', fromMs: Number.POSITIVE_INFINITY });
    this.#markBusy(state);
    this.#regroup(state.partition);
  }

  #regroup(partition: number): void {
    const state = this.byPartition.get(partition);
    if (state === undefined) return;
    this.#commits.regroup(state, this.#context.flaws.countsRemoved ? this.#streams.all : state.streams, this.synced);
    state.noteAbsences(this.#context.node);
    this.#context.mayNeedHandOver = true;
    if (this.#context.conditions.size > 0) this.#context.mayNeedSuspension = true;
    this.#runCommitWaiters(state);
  }

  /** Records which storage batch must be synced for this event-loop turn's append to be durable locally. */
  #trackOwnSync(number: number): void {
    const last = this.#unsynced.at(-1);
    assert(last === undefined || last.number <= number, 'I7: appends are written in order');
    if (this.#isDirty) this.#unsynced.push({ batch: this.#context.store.batch, number });
    // The leader wrote nothing to disk in this event-loop turn. The append `number` therefore needs no sync of its own:
    // it is locally durable as soon as all earlier appends are.
    else if (last === undefined) this.synced = number;
    else this.#unsynced[this.#unsynced.length - 1] = { batch: last.batch, number };
  }

  /**
   * Returns the sequence number of the replication message that will carry the next record. If the message being
   * assembled is already large, this method sends it first, because the next record may need up to 20 MiB.
   */
  nextNumber(): number {
    this.#makeRoom(this.#context.options.messageBytes / 16, 'all');
    return this.#context.ownStream.number + (this.#isAppendOpen ? 0 : 1);
  }

  /** Returns the number of the append being assembled, starting a new one if necessary. */
  openAppend(): number {
    const { ownStream } = this.#context;
    if (!this.#isAppendOpen) ownStream.number += 1;
    this.#isAppendOpen = true;
    this.#turnHasAppend = true;
    return ownStream.number;
  }
}
