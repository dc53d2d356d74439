/**
 * Hinted handoff, as in Dynamo. A write that is accepted without the partition's leader is stored as a *hint*,
 * separately from the records, until the leader has committed it.
 *
 * 1. The node that coordinates the write always stores the hint. Every other node that stores it notifies the
 *    coordinator once it is on disk.
 * 2. A node holds a hint until the leader has confirmed it (`hint-merger.ts`), and its own replica has reached that log
 *    position, so that local reads never miss the write.
 * 3. A coordinator that leads the partition appends the write to its log at once. It still holds the hint until the
 *    commit, because the next leader may undo the entry.
 * 4. New hints are delivered in batches, because each delivery costs a sync on all replicas. One that follows a pause
 *    is sent at once. Later ones wait for the next tick, unless they fill a batch or a command waits for them.
 * 5. Each node announces a lower bound on the timestamps of its hints, and rejects a peer's hint below that bound.
 * 6. A command may be both forwarded to a leader and stored as a hint. The client then gets the reply for the hint,
 *    even if the leader replies later.
 * 7. Delivery is rate-limited only when no new hints are arriving. While they are arriving, delivery must keep up with
 *    them, because commands wait for earlier hints to be delivered.
 * 8. A leader ignores a hint that it cannot merge yet. After a timeout the holder sends only two hints until one is
 *    confirmed: the oldest, and each of the others in turn, so that a hint which must wait does not block them.
 * 9. A timeout may also mean that the leader is slow, and still has the hints queued. So the holder then resends those
 *    that the leader has skipped, but only two others for each confirmation, as in TCP's slow start.
 */
import { assert } from '@torc/base/assert';
import { HYBRID_CLOCK_STAMPS_PER_MS } from '@torc/base/record/dot';
import type { RecordChangesByteRange } from '../replication/changes.ts';
import { estimateMessageItemBytes } from '../replication/codec/message-size.ts';
import type { LeaderState } from '../replication/leader/leader-state.ts';
import type { Leader } from '../replication/leader/leader.ts';
import { type RequestId, type Hint, type HintMessage, NO_ROOM_FLAG } from '../replication/messages.ts';
import { logPositionOf } from '../replication/persisted-state.ts';
import { comparePositions, ZERO_POSITION, type LogPosition } from '../replication/position.ts';
import type { ReplicationProtocolContext } from '../replication/protocol-context.ts';
import { RequestIdMap } from '../replication/request-id-map.ts';
import { HintMerger } from './hint-merger.ts';
import { type HeldHint, HintQueue } from './hint-queue.ts';

/** The estimated size of a message at which its fixed costs no longer matter. */
const FULL_BATCH_BYTES = 64 * 1024;

/**
 * Limits on the hints that have been sent and not yet confirmed. The partitions with hints share `count` and `bytes`,
 * but each may have `minCount` hints, and always one of any size.
 */
const WINDOW = { count: 1024, minCount: 16, bytes: 8 * 1024 * 1024 };

/**
 * Once no new hint has arrived for this long, the undelivered hints count as a backlog, whose delivery is rate-limited.
 */
const BACKLOG_MS = 1000;

/** Statistics on the hints held for one partition. */
export interface PartitionHintStats {
  readonly partition: number;
  readonly count: number;
  readonly bytes: number;
  readonly oldestMs: number;
}

/**
 * No further hints are sent after a hint above `LARGE_HINT_BYTES` until it is acknowledged. Its resend timeout is
 * extended by the time to transfer and commit it at `LARGE_HINT_BYTES_PER_MS`. Otherwise duplicates of it would fill
 * the send queue to the leader.
 */
const LARGE_HINT_BYTES = 512 * 1024;
const LARGE_HINT_BYTES_PER_MS = 16 * 1024;

export class HintedHandoff {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #merger: HintMerger;
  readonly #held = new RequestIdMap<HeldHint>();
  readonly #queues = new Map<number, HintQueue>();
  /** The partitions that the next delivery pass must visit, because they may have hints to send or to delete. */
  readonly #due = new Set<number>();
  readonly #onStored = new RequestIdMap<(node: number) => void>();
  /**
   * The hybrid logical clock's value at startup. This node rejects hinted writes from peers that have older timestamps.
   * Before it restarted, it may have promised never to deliver a write that old.
   */
  readonly #startStamp: number;
  /**
   * The hybrid logical clock's value when this node last announced its minimum timestamp. Such an announcement promises
   * that the node will deliver no older hinted writes, so it must also reject older hints from its peers. The next
   * announced minimum is capped at this value, so that hints still in flight from peers are not rejected.
   */
  #announcedAtStamp: number;
  #serial = 0;
  #newestMs: number = Number.NEGATIVE_INFINITY;
  /** The state of the time until the next tick (rule 4). It is `awaited` once a command has needed a hint. */
  #interval: 'none' | 'collecting' | 'awaited' = 'none';
  /** The estimated size of the hints that were stored since the last delivery pass. */
  #newBytes = 0;
  /** Whether the log has hints of this node that the followers may not have been sent. */
  #hasDeferredAppends = false;

  /** `hints` holds the hinted writes that were read from disk at startup. */
  constructor(context: ReplicationProtocolContext, leader: Leader, hints: readonly Hint[]) {
    this.#context = context;
    this.#leader = leader;
    this.#merger = new HintMerger(context, leader, {
      onAppended: (id, state) => this.#onAppended(id, state),
      onCommitted: (id, at) => this.#onCommitted(id, at),
    });
    this.#startStamp = context.stamp();
    this.#announcedAtStamp = this.#startStamp;
    // Sort by timestamp: the disk returns hints unordered, but each queue must start with its oldest hint.
    for (const hint of hints.toSorted((a, b) => a.stamp - b.stamp))
      this.#enqueue(hint, Math.max(this.#startStamp - hint.stamp, 0) / HYBRID_CLOCK_STAMPS_PER_MS);
  }

  /** The sequence number of the newest hint. */
  get serial(): number {
    return this.#serial;
  }

  /** See `HintMerger.merged`. */
  get merged(): Map<number, number> {
    return this.#merger.merged;
  }

  /** Stores a hint on this node, in the open log batch. */
  keep(hint: Hint): void {
    this.#storeLocally(hint);
  }

  /**
   * Stores a hint on this node and on the nodes in `others`. `onStored` is called for each node that has the hint on
   * disk, until the caller unregisters it with `release`.
   */
  keepOn(hint: Hint, others: readonly number[], onStored: (node: number) => void): void {
    const { node, outbox } = this.#context;
    this.#storeLocally(hint);
    this.#onStored.set(hint.id, onStored);
    outbox.hints(node).kept.push(hint.id);
    for (const other of others) outbox.hints(other).keep.push(hint);
  }

  release(id: RequestId): void {
    this.#onStored.delete(id);
  }

  /**
   * Replicates the changes of a command that this node has just run as the leader, and stores `hint`, a copy of its
   * write (rule 3). Returns the number of the append.
   */
  appendAndKeep(changes: RecordChangesByteRange, hint: Hint): number {
    const { flaws, node } = this.#context;
    const state = this.#leader.byPartition.get(hint.partition);
    assert(state !== undefined && this.areInLog(hint.partition), 'rule 3: the write follows all earlier hints');
    const mayDefer = this.#interval === 'collecting';
    const number = mayDefer ? this.#leader.appendUnawaited(state, changes) : this.#leader.append(state, changes);
    this.#hasDeferredAppends ||= mayDefer;
    if (flaws.appendedHintsNotKept) return number;
    this.#storeLocally(hint);
    this.#onAppended(hint.id, state);
    this.#merger.confirmAfter(state, number, node, hint.id);
    return number;
  }

  /** Gives up the hints `removed` without delivering them, and stores `added`, all in the open log batch. */
  replace(removed: readonly Hint[], added: readonly Hint[]): void {
    for (const hint of added) this.#storeLocally(hint);
    for (const { id } of removed) {
      this.#onCommitted(id, ZERO_POSITION);
      const held = this.#held.get(id);
      const queue = held && this.#queues.get(held.hint.partition);
      if (held !== undefined && queue !== undefined) this.#forget(queue, held);
    }
  }

  get partitions(): Iterable<number> {
    return this.#queues.keys();
  }

  get held(): PartitionHintStats[] {
    return [...this.#queues].flatMap(([partition, { open, taken, bytes }]) => {
      const oldestMs = Math.max(this.#ageMs(open.first), this.#ageMs(taken.first));
      return open.size + taken.size === 0 ? [] : [{ partition, count: open.size + taken.size, bytes, oldestMs }];
    });
  }

  /** How long the oldest hint of a partition has waited to be committed. */
  waitedMs(partition: number): number {
    return this.#ageMs(this.#queues.get(partition)?.oldest);
  }

  /** The sequence number of the partition's oldest hint that is not committed yet. */
  oldestSerialOf(partition: number): number | undefined {
    return this.#queues.get(partition)?.oldest?.serial;
  }

  get isEmpty(): boolean {
    return this.#queues.size === 0;
  }

  has(partition: number): boolean {
    return this.#queues.size > 0 && this.#queues.has(partition);
  }

  /**
   * Whether the partition's leader has committed every hint that this node holds for it with a sequence number up to
   * `serial`.
   */
  areDelivered(partition: number, serial: number): boolean {
    if (this.#queues.size === 0) return true;
    const oldest = this.#queues.get(partition)?.oldest;
    return oldest === undefined || oldest.serial > serial;
  }

  /** Whether all hints for the partition are committed, or in the log that this node now leads. */
  areInLog(partition: number): boolean {
    const queue = this.#queues.get(partition);
    return queue === undefined || queue.open.size === 0 || queue.isAppendedIn(this.#leader.byPartition.get(partition));
  }

  /**
   * Whether a command for the partition's leader must wait for the hints up to `serial`. It need not wait for their
   * commit if this node leads and has them in its log, because the command's own entry or result then commits later.
   * A command that depends on hints ends their batching.
   */
  blocksCommand(partition: number, serial: number): boolean {
    if (this.#queues.size === 0) return false;
    const isBlocked = !this.areDelivered(partition, serial) && !this.areInLog(partition);
    // Replies wait for whole log batches, so any command may depend on a deferred append.
    if (isBlocked || this.#hasDeferredAppends) this.expedite();
    return isBlocked;
  }

  /** Stops batching until the next tick, because a command waits for hints. */
  expedite(): void {
    if (this.#interval !== 'collecting') return;
    this.#interval = 'awaited';
    this.#sendDeferredAppends();
    this.#context.flushSoon();
  }

  of(partition: number): Hint[] {
    const queue = this.#queues.get(partition);
    return queue === undefined ? [] : [...queue.taken, ...queue.open].map(({ hint }) => hint);
  }

  /**
   * Computes and announces a timestamp below which this node will send no more writes to any leader. Forwarded writes
   * that have no reply yet count too: `unanswered` is a lower bound on their timestamps.
   */
  smallestStamp(unanswered: number | undefined): number {
    const { flaws, horizon, replicas } = this.#context;
    // If a local replica was restored from an outdated disk, it may hold writes of any age. In that case, announce a
    // lower bound of 0, meaning that this node may still send a write with any timestamp.
    for (const { copy } of replicas.values()) if (copy.state === 'old') return horizon.announce(0);
    let smallest = Math.min(this.#announcedAtStamp, unanswered ?? Number.POSITIVE_INFINITY);
    for (const { hint } of this.#held.values())
      if (!flaws.horizonWithoutHints) smallest = Math.min(smallest, hint.stamp);
    this.#announcedAtStamp = this.#context.stamp();
    return horizon.announce(smallest);
  }

  onMessage(from: number, { keep, kept, give, taken }: HintMessage): void {
    const { horizon, node, outbox } = this.#context;
    // A node without room would hold these hints until it has caught up.
    for (const hint of this.#context.hasCondition(node, NO_ROOM_FLAG) ? [] : keep) {
      const isTooOld = hint.stamp < Math.max(horizon.own, this.#startStamp);
      if (isTooOld && this.#held.get(hint.id) === undefined) continue;
      this.#storeLocally(hint);
      outbox.hints(from).kept.push(hint.id);
    }
    for (const id of kept) this.#onStored.get(id)?.(from);
    for (const hint of give) this.#merger.add(from, hint);
    for (const { id, at } of taken) this.#onCommitted(id, at);
  }

  /**
   * Moves each hint to the queue of its new partition after partitions have been split. The callback `placed` returns
   * the hint with its partition number updated.
   */
  regroup(placed: (hint: Hint) => Hint): void {
    this.#queues.clear();
    this.#due.clear();
    this.#merger.discardQueued();
    for (const held of this.#held.values().sort((a, b) => a.serial - b.serial)) {
      held.appendedIn = undefined;
      if (!this.#context.flaws.hintsNotRegrouped) held.hint = placed(held.hint);
      const { open, taken } = this.#queueFor(held.hint);
      (held.committedAt === undefined ? open : taken).add(held);
    }
  }

  tick(): void {
    this.#interval = 'none';
    this.#sendDeferredAppends();
    if (this.isEmpty) return;
    for (const partition of this.#queues.keys()) this.#due.add(partition);
    this.deliver();
  }

  /**
   * Sends hints to their partitions' leaders, and deletes the hints that have been delivered. Do not call this while a
   * client command is running, because it writes to the storage engine too.
   */
  deliver(): void {
    const isCollecting = this.#interval === 'collecting' && this.#newBytes < FULL_BATCH_BYTES;
    if (this.#due.size > 0 && !isCollecting) {
      this.#deliverDue();
      if (this.#newBytes > 0 && this.#interval === 'none' && this.#context.batchesHints) this.#interval = 'collecting';
      this.#newBytes = 0;
    }
    if (this.#merger.isActive) this.#merger.mergeQueued();
  }

  #sendDeferredAppends(): void {
    if (this.#hasDeferredAppends) this.#leader.sendDeferred();
    this.#hasDeferredAppends = false;
  }

  #deliverDue(): void {
    const { holdsCommands, nowMs, options, pace } = this.#context;
    const isBacklog = nowMs - this.#newestMs >= BACKLOG_MS && !holdsCommands();
    let roomBytes = options.messageBytes / 16;
    for (const partition of this.#due) {
      if (roomBytes <= 0) return;
      const step = (): void => {
        this.#due.delete(partition);
        const queue = this.#queues.get(partition);
        if (queue === undefined) return;
        this.#dropDelivered(partition, queue);
        if (queue.open.size > 0) roomBytes -= this.#sendPending(partition, queue, roomBytes);
        else if (queue.taken.size === 0) this.#queues.delete(partition);
      };
      if (!isBacklog) step();
      else if (!pace('hints', step)) return;
    }
  }

  /** Sends a partition's pending hints, up to about `roomBytes`, and returns the number of bytes sent. */
  #sendPending(partition: number, queue: HintQueue, roomBytes: number): number {
    const { node, nowMs, options, replicas } = this.#context;
    const role = replicas.get(partition)?.role;
    if (role?.kind === 'leaderless' || role?.kind === 'candidate') return 0;
    if (role?.kind === 'leader' && queue.isAppendedIn(role.state)) return 0;
    const to = role?.kind === 'follower' ? role.incoming.from : role === undefined ? undefined : node;
    const hasTimedOut = queue.sentTo === to && nowMs >= queue.resendAtMs;
    if (queue.sentTo !== to || hasTimedOut) {
      if (this.#context.flaws.hintsDroppedAtError && hasTimedOut) this.#dropOldest(queue);
      queue.confirmedCount = hasTimedOut ? 0 : Number.POSITIVE_INFINITY;
      queue.confirmedSerial = 0;
      queue.sentTo = to;
      queue.sentSerial = 0;
    }
    let slowStartCount = Math.max(1, 2 * queue.confirmedCount);
    let leftCount = Math.max(WINDOW.count / this.#queues.size, WINDOW.minCount);
    let [leftBytes, bytes] = [WINDOW.bytes / this.#queues.size, 0];
    for (const held of queue.open) {
      if (leftCount < 1 || slowStartCount < 1 || leftBytes <= 0 || bytes >= roomBytes) break;
      const { hint, serial } = held;
      leftCount = hint.changes.length > LARGE_HINT_BYTES ? 0 : leftCount - 1;
      leftBytes -= hint.changes.length;
      if (serial > queue.confirmedSerial) slowStartCount -= 1;
      if (serial <= queue.sentSerial) continue;
      // Restart the resend timer only when sending the oldest hint in the queue. If every send restarted the timer, a
      // steady arrival of new hints would postpone the resend forever.
      if (held === queue.oldest) queue.resendAtMs = nowMs + options.leaseMs;
      queue.sentSerial = serial;
      bytes += this.#send(queue, held);
    }
    const probe = hasTimedOut ? queue.takeProbe() : undefined;
    return probe === undefined ? bytes : bytes + this.#send(queue, probe);
  }

  /** Returns the number of bytes sent. */
  #send(queue: HintQueue, { appendedIn, hint }: HeldHint): number {
    const { node, outbox } = this.#context;
    const { sentTo } = queue;
    if (appendedIn !== undefined && appendedIn === this.#leader.byPartition.get(hint.partition)) return 0;
    if (sentTo === node) this.#merger.add(node, hint);
    else {
      const receivers = sentTo === undefined ? this.#context.replicasOf(hint.partition) : [sentTo];
      for (const receiver of receivers) outbox.hints(receiver).give.push(hint);
      if (hint.changes.length > LARGE_HINT_BYTES) queue.resendAtMs += hint.changes.length / LARGE_HINT_BYTES_PER_MS;
    }
    return estimateMessageItemBytes(hint);
  }

  /** Discards the oldest undelivered hint. Used only by a deliberate bug, which tests the simulator's checkers. */
  #dropOldest({ oldest }: HintQueue): void {
    if (oldest !== undefined) this.#onCommitted(oldest.hint.id, ZERO_POSITION);
  }

  #onAppended(id: RequestId, state: LeaderState): void {
    const held = this.#held.get(id);
    if (held !== undefined) this.#queues.get(held.hint.partition)?.onAppended(held, state);
  }

  #onCommitted(id: RequestId, at: LogPosition): void {
    const held = this.#held.get(id);
    const queue = held && this.#queues.get(held.hint.partition);
    if (held === undefined || queue === undefined) return;
    if (held === queue.oldest) queue.resendAtMs = this.#context.nowMs + this.#context.options.leaseMs;
    if (queue.onCommitted(held, at)) this.#due.add(held.hint.partition);
  }

  #storeLocally(given: Hint): void {
    // A hint's bytes may share a slab with others, which a backlog in one partition must not keep alive.
    const isBehind = this.waitedMs(given.partition) > this.#context.options.leaseMs;
    const hint = isBehind ? { ...given, changes: given.changes.slice() } : given;
    this.#newestMs = this.#context.nowMs;
    this.#newBytes += estimateMessageItemBytes(hint);
    if (this.#held.get(hint.id) === undefined) this.#enqueue(hint, 0);
    // Write the hint to disk even if it is a duplicate, because the first copy may not have been synced yet. The node
    // that sent the hint is acknowledged once the current write batch is durable.
    this.#context.store.keepHint(hint);
  }

  #ageMs(held: HeldHint | undefined): number {
    return held === undefined ? 0 : this.#context.nowMs - held.sinceMs;
  }

  #enqueue(hint: Hint, ageMs: number): void {
    this.#serial += 1;
    const sinceMs = this.#context.nowMs - ageMs;
    const held: HeldHint = {
      hint,
      serial: this.#serial,
      sinceMs,
      probeCount: 0,
      appendedIn: undefined,
      committedAt: undefined,
      list: undefined,
      previous: undefined,
      next: undefined,
    };
    this.#held.set(hint.id, held);
    this.#queueFor(hint).open.add(held);
  }

  /**
   * Returns the queue of the hint's partition, creating it if necessary. Also adds the hint's size to the queue's byte
   * count.
   */
  #queueFor({ changes, partition }: Hint): HintQueue {
    let queue = this.#queues.get(partition);
    if (queue === undefined) this.#queues.set(partition, (queue = new HintQueue()));
    queue.bytes += changes.length;
    this.#due.add(partition);
    return queue;
  }

  #dropDelivered(partition: number, queue: HintQueue): void {
    const { taken } = queue;
    const { flaws, replicas } = this.#context;
    if (taken.size === 0) return;
    const copy = replicas.get(partition)?.copy;
    // A replica that is `behind` serves no reads until it has all committed writes.
    const reached = copy === undefined || copy.state === 'behind' ? undefined : logPositionOf(copy);
    for (let held = taken.first; held?.committedAt !== undefined; held = taken.first) {
      if (reached !== undefined && comparePositions(reached, held.committedAt) < 0 && !flaws.hintsLetGoEarly) return;
      this.#forget(queue, held);
    }
  }

  #forget(queue: HintQueue, held: HeldHint): void {
    queue.taken.delete(held);
    queue.bytes -= held.hint.changes.length;
    this.#held.delete(held.hint.id);
    this.#context.store.forgetHint(held.hint.id);
  }
}
