/**
 * Decides which appends (replication messages) may be delayed for batching. A commit needs only a majority. So under a
 * steady load of small writes, only the fastest followers get each append at once. The others get several appends
 * together, which costs them only one wake-up, one sync and one acknowledgement.
 *
 * 1. Safety does not depend on this file, because the network could delay an append in the same way.
 * 2. The next timer tick sends all delayed appends. A follower therefore lags by at most one tick. If a fast follower
 *    stalls, a commit takes at most one tick longer.
 * 3. Only log entries are delayed. An entry is always sent at once to the node that forwarded its command, because the
 *    client may read the write from that node.
 * 4. Nothing is delayed while commands are waiting for more replicas than a majority.
 * 5. An append whose writes were all acknowledged as hints may be delayed for every follower, at any load.
 */
import { assert } from '@torc/base/assert';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import type { ReplicaSetCommitState } from './commits.ts';
import type { OutgoingStream } from './outgoing-stream.ts';

/**
 * Replication messages are batched only under a steady load. The load is steady once messages have been sent for
 * `forMs` with no gap above `gapMs`, and the average gap is at most `meanGapMs`. At a lower rate, too few messages fall
 * within one timer tick for batching to be worthwhile.
 */
const STEADY = { forMs: 250, gapMs: 25, meanGapMs: 4 };

/** Weight of a new sample in the moving average of the time between appends. */
const GAP_WEIGHT = 1 / 32;

/** Maximum size of deferred appends. Beyond it, the per-message overhead is negligible, so deferring gains little. */
const MAX_DEFERRED_BYTES = 16 * 1024;

/**
 * How long the leader stops delaying replication messages for batching, after a command has needed acknowledgements
 * from more replicas than a majority.
 */
const SUSPEND_MS = 1000;

/**
 * Under load, the leader sends each replication message at once to only a majority of the replicas, normally the
 * fastest ones. A follower that must get the message at once for another reason is preferred for that majority. It
 * loses this preference if its round-trip time exceeds that of the other candidates by more than this factor.
 */
const SLOWER = 1.5;

export class AppendBatcher {
  readonly #context: ReplicationProtocolContext;
  /** Streams that may have deferred appends. */
  readonly #streams = new Set<OutgoingStream>();
  #lastMs = Number.NEGATIVE_INFINITY;
  #meanGapMs = 0;
  /** The time from which the load counts as steady, if it continues. */
  #fromMs = 0;
  #suspendedUntilMs = 0;

  constructor(context: ReplicationProtocolContext) {
    this.#context = context;
  }

  get isEmpty(): boolean {
    return this.#streams.size === 0;
  }

  /** Sets `isUrgent` on each `pending` stream whose next append must be sent now instead of being deferred. */
  plan(pending: readonly OutgoingStream[], groups: readonly ReplicaSetCommitState[]): void {
    const { nowMs, outbox, ownStream, probe } = this.#context;
    const isWorthwhile = this.#isSteady(nowMs) || hasOnlyHints(ownStream.number, groups);
    const mayDefer = (isWorthwhile && nowMs >= this.#suspendedUntilMs) || probe.cruel('append-deferred');
    for (const stream of pending) {
      const isLarge = stream.deferredBytes + stream.sizeBytes > MAX_DEFERRED_BYTES;
      // Do not defer an append that will carry a piggybacked acknowledgement.
      if (!mayDefer || isLarge || !stream.isAllCaughtUp || outbox.owesAck(stream.to)) stream.isUrgent = true;
    }
    if (!mayDefer) return;
    for (const group of groups) if (group.awaited === ownStream.number) chooseMajority(group, nowMs);
    for (const stream of pending) if (!stream.isUrgent && stream.deferredBytes === 0) this.#streams.add(stream);
  }

  /**
   * Records that a replication message is being sent now. Returns whether such messages have been frequent enough, for
   * long enough, to be worth batching (see `STEADY`).
   */
  #isSteady(nowMs: number): boolean {
    const gapMs = nowMs - this.#lastMs;
    this.#lastMs = nowMs;
    if (gapMs > STEADY.gapMs) this.#fromMs = nowMs + STEADY.forMs;
    else this.#meanGapMs += GAP_WEIGHT * (gapMs - this.#meanGapMs);
    return nowMs >= this.#fromMs && this.#meanGapMs <= STEADY.meanGapMs;
  }

  /**
   * Sends the appends (replication messages) that have been delayed for batching. To flush a follower's send queue, it
   * adds an empty append that is marked as urgent.
   */
  release(): void {
    if (this.isEmpty) return;
    for (const stream of this.#streams) if (stream.deferredBytes > 0) stream.forceSend();
    this.#streams.clear();
  }

  /**
   * Sends appends to all followers without delay for a while. Called when a command waits for more replicas than a
   * majority, because delaying any follower would delay that command.
   */
  suspend(): void {
    this.#suspendedUntilMs = this.#context.nowMs + SUSPEND_MS;
    this.release();
  }
}

/** Whether the append has entries, and no client waits for any of them. */
function hasOnlyHints(number: number, groups: readonly ReplicaSetCommitState[]): boolean {
  let hasEntries = false;
  for (const { awaited, touched } of groups) {
    if (awaited === number) return false;
    hasEntries ||= touched === number;
  }
  return hasEntries;
}

/**
 * Chooses the followers that get the next replication message without delay, and sets `isUrgent` on their streams. It
 * picks enough of the fastest followers to form a majority with the leader, preferring those on which `isUrgent` is
 * already set.
 */
function chooseMajority({ followers, majority }: ReplicaSetCommitState, nowMs: number): void {
  const needed = majority - 1;
  let chosen = 0;
  for (const stream of followers) {
    if (stream.isUrgent && fasterThan(stream.roundTripMs(nowMs) / SLOWER, followers, nowMs) < needed) chosen += 1;
  }
  for (const stream of followers) {
    if (chosen >= needed) return;
    if (stream.isUrgent || fasterThan(stream.roundTripMs(nowMs), followers, nowMs) >= needed) continue;
    stream.isUrgent = true;
    chosen += 1;
  }
  assert(chosen >= Math.min(needed, followers.length), 'a majority gets an awaited append at once');
}

function fasterThan(roundTripMs: number, followers: readonly OutgoingStream[], nowMs: number): number {
  let count = 0;
  for (const stream of followers) if (stream.roundTripMs(nowMs) < roundTripMs) count += 1;
  return count;
}
