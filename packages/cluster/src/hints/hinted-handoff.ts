/**
 * Hinted handoff, as in Dynamo. A write that is accepted without the partition's leader is stored as a *hint*,
 * separately from the records, until the leader has committed it.
 *
 * 1. The node that coordinates the write always stores the hint. Every other node that stores it notifies the
 *    coordinator once it is on disk.
 * 2. Only the leader merges hints into the records. The result is replicated like any other log entry.
 * 3. The leader confirms a hint once that write, or a newer one, is committed. The node that holds the hint keeps it
 *    until its own replica has reached that log position, so that local reads never miss the write.
 * 4. A hint carries the id of the client request that it came from. The leader either executes that request or merges
 *    the hint, never both.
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
import { HYBRID_CLOCK_STAMPS_PER_MS } from '@torc/base/record/dot';
import { byteRangeOfRecordChanges } from '../replication/changes.ts';
import { requestsToReplicateWithEntry } from '../replication/leader/entry-requests.ts';
import { requestIdText } from '../replication/request-log.ts';
import type { ReplicationProtocolContext } from '../replication/protocol-context.ts';
import type { Leader } from '../replication/leader/leader.ts';
import { tombstonePurgeHorizonOf, logPositionOf } from '../replication/persisted-state.ts';
import type { RequestId, Hint, HintMessage, HintCommitAck } from '../replication/messages.ts';
import { estimateMessageItemBytes } from '../replication/codec/message-size.ts';
import { comparePositions, ZERO_POSITION, type LogPosition } from '../replication/position.ts';
import { MergeQueue } from './merge-queue.ts';

/**
 * Limits on the hints that have been sent and not yet confirmed. The partitions with hints share `count` and `bytes`,
 * but each may have `minCount` hints, and always one of any size.
 */
const WINDOW = { count: 1024, minCount: 16, bytes: 8 * 1024 * 1024 };

/**
 * Once no new hint has arrived for this long, the undelivered hints count as a backlog, whose delivery is rate-limited.
 */
const BACKLOG_MS = 1000;

interface HeldHint {
  hint: Hint;
  /** Sequence number among this node's hints. */
  readonly serial: number;
  /**
   * When this node accepted the hint, by the monotonic clock. For a hint loaded from disk at startup, this is estimated
   * from the write's timestamp.
   */
  readonly sinceMs: number;
  /** How often the hint was sent out of order after a timeout. */
  probeCount: number;
}

/** Statistics on the hints held for one partition. */
export interface PartitionHintStats {
  readonly partition: number;
  readonly count: number;
  readonly bytes: number;
  readonly oldestMs: number;
}

/** The hints of one partition. */
class HintQueue {
  /** The hints that are not committed yet, oldest first. */
  readonly open: Set<HeldHint> = new Set();
  /**
   * Hints that the leader has committed, each with its log position. A hint is kept until the local replica reaches
   * that position, so that local reads do not miss the write.
   */
  readonly taken: Map<HeldHint, LogPosition> = new Map();
  /**
   * The leader that hints are sent to. `undefined` if this node has no replica of the partition and therefore does not
   * know its leader; hints then go to all replicas.
   */
  sentTo: number | undefined;
  /**
   * The sequence number of the newest hint in this queue that has been sent to the leader. Hints up to this number are
   * not sent again until the resend timer expires or the leader changes.
   */
  sentSerial = 0;
  /** The time at which unconfirmed hints are resent. */
  resendAtMs: number = Number.POSITIVE_INFINITY;
  /** The number of hints confirmed since the last timeout, or `Infinity` if none has occurred with this leader. */
  confirmedCount: number = Number.POSITIVE_INFINITY;
  /** The highest sequence number among them. The leader has skipped the open hints below it. */
  confirmedSerial = 0;
  /** Total size of the encoded writes in this queue's hints. */
  bytes = 0;
  /** A new iterator would skip all deleted entries again, which makes draining a long queue quadratic. */
  readonly #cursor = this.open.values();
  #oldest: HeldHint | undefined;

  get oldest(): HeldHint | undefined {
    if (this.open.size === 0) return undefined;
    if (this.#oldest === undefined || !this.open.has(this.#oldest)) this.#oldest = this.#cursor.next().value;
    return this.#oldest;
  }

  /** Selects the newest of the hints that were selected least often, other than the oldest. */
  takeProbe(): Hint | undefined {
    const { oldest } = this;
    let probe: HeldHint | undefined;
    for (const held of this.open)
      if (held !== oldest && held.probeCount <= (probe?.probeCount ?? Infinity)) probe = held;
    if (probe !== undefined) probe.probeCount += 1;
    return probe?.hint;
  }
}

/**
 * No further hints are sent after a hint above `LARGE_HINT_BYTES` until it is acknowledged. Its resend timeout is
 * extended by the time to transfer and commit it at `LARGE_HINT_BYTES_PER_MS`. Otherwise duplicates of it would fill
 * the send queue to the leader.
 */
const LARGE_HINT_BYTES = 512 * 1024;
const LARGE_HINT_BYTES_PER_MS = 16 * 1024;

export class HintedHandoff {
  /**
   * The number of hints that this node has merged as leader, by sending node. The code that reads this map clears it.
   */
  readonly merged: Map<number, number> = new Map();
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #held = new Map<string, HeldHint>();
  readonly #queues = new Map<number, HintQueue>();
  /** The partitions that the next delivery pass must visit, because they may have hints to send or to delete. */
  readonly #due = new Set<number>();
  readonly #unmerged = new MergeQueue();
  readonly #onStored = new Map<string, (node: number) => void>();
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

  /** `hints` holds the hinted writes that were read from disk at startup. */
  constructor(context: ReplicationProtocolContext, leader: Leader, hints: readonly Hint[]) {
    this.#context = context;
    this.#leader = leader;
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

  /**
   * Stores a hint locally and sends it to the nodes in `others`. `onStored` is called for each node that has written
   * the hint to disk, until the caller unregisters it with `release`.
   */
  keep(hint: Hint, others: readonly number[], onStored: (node: number) => void): void {
    const { node, outbox } = this.#context;
    this.#storeLocally(hint);
    this.#onStored.set(requestIdText(hint.id), onStored);
    outbox.hints(node).kept.push(hint.id);
    for (const other of others) outbox.hints(other).keep.push(hint);
  }

  release(id: RequestId): void {
    this.#onStored.delete(requestIdText(id));
  }

  /** Gives up the hints `removed` without delivering them, and stores `added` on this node. */
  replace(removed: readonly Hint[], added: readonly Hint[]): void {
    for (const hint of added) this.#storeLocally(hint);
    for (const { id } of removed) this.#onCommitted({ id, at: ZERO_POSITION });
    for (const [partition, queue] of this.#queues) this.#dropDelivered(partition, queue);
  }

  get partitions(): Iterable<number> {
    return this.#queues.keys();
  }

  get held(): PartitionHintStats[] {
    return [...this.#queues].flatMap(([partition, { open, taken, bytes }]) => {
      const [[oldestOpen], [oldestTaken]] = [open, taken.keys()];
      const oldestMs = Math.max(this.#ageMs(oldestOpen), this.#ageMs(oldestTaken));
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

  of(partition: number): Hint[] {
    const queue = this.#queues.get(partition);
    return queue === undefined ? [] : [...queue.taken.keys(), ...queue.open].map(({ hint }) => hint);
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
    const { horizon, outbox } = this.#context;
    for (const hint of keep) {
      const isTooOld = hint.stamp < Math.max(horizon.own, this.#startStamp);
      if (isTooOld && !this.#held.has(requestIdText(hint.id))) continue;
      this.#storeLocally(hint);
      outbox.hints(from).kept.push(hint.id);
    }
    for (const id of kept) this.#onStored.get(requestIdText(id))?.(from);
    for (const hint of give) this.#mergeSoon(from, hint);
    for (const each of taken) this.#onCommitted(each);
  }

  /**
   * Moves each hint to the queue of its new partition after partitions have been split. The callback `placed` returns
   * the hint with its partition number updated.
   */
  regroup(placed: (hint: Hint) => Hint): void {
    const taken = new Map([...this.#queues.values()].flatMap((queue) => [...queue.taken]));
    this.#queues.clear();
    this.#due.clear();
    this.#unmerged.clear();
    for (const held of this.#held.values()) {
      if (!this.#context.flaws.hintsNotRegrouped) held.hint = placed(held.hint);
      const [queue, at] = [this.#queueFor(held.hint), taken.get(held)];
      if (at === undefined) queue.open.add(held);
      else queue.taken.set(held, at);
    }
  }

  tick(): void {
    for (const partition of this.#queues.keys()) this.#due.add(partition);
    this.deliver();
  }

  /**
   * Sends hints to their partitions' leaders, and deletes the hints that have been delivered. Do not call this while a
   * client command is running, because it writes to the storage engine too.
   */
  deliver(): void {
    if (this.#due.size > 0) this.#deliverDue();
    if (this.#unmerged.isEmpty) return this.#unmerged.forgetOutcomes();
    const mergeNext = (): void => this.#unmerged.mergeNext((from, hint) => this.#merge(from, hint));
    while (!this.#unmerged.isEmpty) if (!this.#context.attemptMerge(mergeNext)) break;
    this.#context.flushSoon();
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
      bytes += this.#send(queue, hint);
    }
    const probe = hasTimedOut ? queue.takeProbe() : undefined;
    return probe === undefined ? bytes : bytes + this.#send(queue, probe);
  }

  /** Returns the number of bytes sent. */
  #send(queue: HintQueue, hint: Hint): number {
    const { node, outbox } = this.#context;
    const { sentTo } = queue;
    if (sentTo === node) this.#mergeSoon(node, hint);
    else {
      const receivers = sentTo === undefined ? this.#context.replicasOf(hint.partition) : [sentTo];
      for (const receiver of receivers) outbox.hints(receiver).give.push(hint);
      if (hint.changes.length > LARGE_HINT_BYTES) queue.resendAtMs += hint.changes.length / LARGE_HINT_BYTES_PER_MS;
    }
    return estimateMessageItemBytes(hint);
  }

  /** Discards the oldest undelivered hint. Used only by a deliberate bug, which tests the simulator's checkers. */
  #dropOldest({ oldest }: HintQueue): void {
    if (oldest !== undefined) this.#onCommitted({ id: oldest.hint.id, at: ZERO_POSITION });
  }

  #onCommitted({ id, at }: HintCommitAck): void {
    const held = this.#held.get(requestIdText(id));
    const queue = held && this.#queues.get(held.hint.partition);
    if (held === undefined || queue === undefined || !queue.open.has(held)) return;
    if (held === queue.oldest) queue.resendAtMs = this.#context.nowMs + this.#context.options.leaseMs;
    queue.open.delete(held);
    queue.taken.set(held, at);
    queue.confirmedCount += 1;
    queue.confirmedSerial = Math.max(queue.confirmedSerial, held.serial);
    this.#due.add(held.hint.partition);
  }

  #storeLocally(hint: Hint): void {
    this.#newestMs = this.#context.nowMs;
    if (!this.#held.has(requestIdText(hint.id))) this.#enqueue(hint, 0);
    // Write the hint to disk even if it is a duplicate, because the first copy may not have been synced yet. The node
    // that sent the hint is acknowledged once the current write batch is durable.
    this.#context.store.keepHint(hint);
  }

  #ageMs(held: HeldHint | undefined): number {
    return held === undefined ? 0 : this.#context.nowMs - held.sinceMs;
  }

  #enqueue(hint: Hint, ageMs: number): void {
    this.#serial += 1;
    const held = { hint, serial: this.#serial, sinceMs: this.#context.nowMs - ageMs, probeCount: 0 };
    this.#held.set(requestIdText(hint.id), held);
    this.#queueFor(hint).open.add(held);
  }

  /**
   * Returns the queue of the hint's partition, creating it if necessary. Also adds the hint's size to the queue's byte
   * count.
   */
  #queueFor({ changes, partition }: Hint): HintQueue {
    const queue = this.#queues.get(partition) ?? new HintQueue();
    this.#queues.set(partition, queue);
    queue.bytes += changes.length;
    this.#due.add(partition);
    return queue;
  }

  #mergeSoon(from: number, hint: Hint): void {
    const isMerged = this.#unmerged.isEmpty && this.#context.attemptMerge(() => void this.#merge(from, hint));
    if (!isMerged) this.#unmerged.add(from, hint);
  }

  /** Returns false if the hint needed no access to the records, as when it is a duplicate. */
  #merge(from: number, hint: Hint): boolean {
    const { store, replicas } = this.#context;
    const { partition, id } = hint;
    const role = replicas.get(partition)?.role;
    if (role?.kind !== 'leader') return false;
    const { state } = role;
    if (!state.serves || state.isHolding || state.isSuperseded || state.isFrozen) return false;
    // Do not merge a hint that is older than the tombstone garbage-collection threshold. Such a hint has already been
    // delivered, and merging it again could resurrect a deleted key whose tombstone has been dropped.
    const horizon = this.#context.flaws.horizonIgnored ? 0 : tombstonePurgeHorizonOf(state.replica.copy);
    const isIn = hint.stamp < horizon || state.replica.requests.find(id, 0).was === 'done';
    const isKnown = isIn || this.#unmerged.outcomeOf(hint) === state.term;
    const changes = isKnown ? 'had' : store.merge(partition, hint.changes, this.#leader.nextNumber(), horizon);
    if (changes === 'loading') {
      this.#unmerged.setOutcome(hint, 'skipped');
      return true;
    }
    if (changes === 'had' && !isKnown) this.#unmerged.setOutcome(hint, state.term);
    if (!isIn) this.merged.set(from, (this.merged.get(from) ?? 0) + 1);
    // Choose the log index that must be committed before the hint is acknowledged. Normally it is the index of the
    // entry appended here. If the leader already had this write or a newer one, nothing is appended. The write that it
    // had might still be uncommitted, so wait for the partition's last log entry instead.
    const number =
      changes === 'had'
        ? state.touched
        : this.#leader.append(
            state,
            byteRangeOfRecordChanges(changes),
            requestsToReplicateWithEntry(state.partition, id),
          );
    const say = (): void => {
      const taken: HintCommitAck = { id, at: { term: state.term, number } };
      if (from === this.#context.node) this.#onCommitted(taken);
      else this.#context.outbox.hints(from).taken.push(taken);
    };
    if (this.#context.flaws.hintsTakenEarly) say();
    else this.#leader.wait(state, number, say);
    return !isKnown;
  }

  #dropDelivered(partition: number, queue: HintQueue): void {
    const { taken } = queue;
    const { store, flaws, replicas } = this.#context;
    const copy = replicas.get(partition)?.copy;
    for (const [held, at] of taken) {
      if (copy !== undefined && comparePositions(logPositionOf(copy), at) < 0 && !flaws.hintsLetGoEarly) return;
      taken.delete(held);
      queue.bytes -= held.hint.changes.length;
      this.#held.delete(requestIdText(held.hint.id));
      store.forgetHint(held.hint.id);
    }
  }
}
