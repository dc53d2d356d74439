/**
 * Receives the changed keys from all other members, while this node has tracking clients.
 *
 * Receiving no keys does not prove that none has changed: a leader may be cut off, or may have been replaced by one
 * that this node cannot reach. Leaders therefore also report when a majority last confirmed each of their leaderships.
 * Up to the oldest such time over all partitions, this node has received every change. If that time is `MAX_LAG_MS` in
 * the past, the listener is reset. `docs/internals/tracking.md` has the proof.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { ConfirmedLeadership, KeyChangesMessage, LeadershipsMessage } from '@torc/wire/peer/tracking-messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { KeyChangeListener, ResetReason } from '@torc/node/tracking/key-changes';
import { tryDecode } from '../peers/receive-message.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { EntryReader, SCRIPT_READ } from './codec.ts';

const RENEW_MS = 250;

/** The promised bound of 2 s is the sum of this lag, `RENEW_MS`, and the 250 ms that an invalidation may be held. */
const MAX_LAG_MS = 1500;

/** How long `start` waits for peers that seem to be up. */
const START_MS = 1000;

interface SubscriptionDeps extends PickNodeDependencies<'clock' | 'peers' | 'probe' | 'ring'> {
  readonly node: Pick<NodeParts, 'stamps'>;
  readonly leaders: Pick<ReplicationHost, 'partitions'>;
  readonly router: Pick<Router, 'clientOf'>;
  readonly bootId: number;
  ownLeaderships(): readonly ConfirmedLeadership[];
}

export class KeyChangeSubscription {
  readonly #deps: SubscriptionDeps;
  /** Present while subscribed. */
  #listener: KeyChangeListener | undefined;
  /** The peers that have answered on their current connection. */
  readonly #streaming = new Set<number>();
  /** The time up to which each partition's changes have been received. The partition numbers are those of `#epoch`. */
  readonly #confirmedMs = new Map<number, number>();
  #epoch = 0;
  /** Every change before this time has been reported to the listener, or covered by a reset. */
  #completeMs = 0;
  #timer: Timer | undefined;
  #started: Promise<void> = Promise.resolve();
  #onStarted: (() => void) | undefined;
  #startDeadlineMs = 0;
  #isClosed = false;
  /** The resets that planted bugs suppress. */
  readonly #ignoredResets: readonly ResetReason[];

  constructor(deps: SubscriptionDeps) {
    const { peers, probe } = deps;
    this.#deps = deps;
    this.#ignoredResets = [
      ...(probe.planted('no-reset-after-failover') ? (['leader', 'link'] as const) : []),
      ...(probe.planted('no-reset-when-cut-off') ? (['timeout'] as const) : []),
    ];
    peers.handlers.onMessage('changed-keys', (_from, message) => tryDecode(() => this.#onChanges(message)) === true);
    peers.handlers.onMessage('leaderships', (from, message) => this.#onLeaderships(from, message));
    peers.handlers.on('reached', (peer) => this.#listener && this.#renew(peer));
    peers.handlers.on('lost', (peer) => this.#streaming.delete(peer) && this.#reset('link'));
  }

  /**
   * Subscribes to all peers. Each new stream begins with a reset, so the promise resolves only when the reachable peers
   * have answered. Clients that start caching after that are not affected by those resets.
   */
  start(listener: KeyChangeListener): Promise<void> {
    if (this.#listener !== undefined || this.#isClosed) return this.#started;
    this.#listener = listener;
    this.#completeMs = this.#deps.clock.monotonicMs();
    this.#startDeadlineMs = this.#completeMs + START_MS;
    this.#started = new Promise((resolve) => (this.#onStarted = resolve));
    this.#tick();
    return this.#started;
  }

  stop(): void {
    this.#listener = undefined;
    this.#timer?.cancel();
    this.#streaming.clear();
    this.#confirmedMs.clear();
    this.#endStart();
  }

  close(): void {
    this.#isClosed = true;
    this.#reset('link');
    this.stop();
  }

  readonly #tick = (): void => {
    const { clock, leaders, ring } = this.#deps;
    const nowMs = clock.monotonicMs();
    this.#timer = clock.setTimer(RENEW_MS, this.#tick);
    for (const peer of ring.others) this.#renew(peer);
    this.#confirm(leaders.partitions.epoch, nowMs, this.#deps.ownLeaderships());
    let oldestMs = nowMs;
    for (const { partition } of leaders.partitions.all()) {
      oldestMs = Math.min(oldestMs, this.#confirmedMs.get(partition) ?? -Infinity);
    }
    this.#completeMs = Math.max(this.#completeMs, oldestMs);
    if (nowMs - this.#completeMs >= MAX_LAG_MS) {
      this.#completeMs = nowMs;
      this.#reset('timeout');
    }
    this.#listener?.completeUntil(this.#completeMs);
    this.#checkStart();
  };

  #renew(peer: number): void {
    const { bootId, clock, node, peers } = this.#deps;
    const sentMs = Math.floor(clock.monotonicMs());
    peers.send(peer, { kind: 'subscribe-keys', stamp: node.stamps.last, bootId, sentMs });
  }

  /** Throws a `CodecError` if the message is malformed. Its connection is then closed, which causes a reset. */
  #onChanges({ reset, body }: KeyChangesMessage): true {
    const { ring, router } = this.#deps;
    const listener = this.#listener;
    if (listener === undefined) return true;
    if (reset !== undefined) this.#reset(reset);
    for (const entry = new EntryReader(body); entry.next();) {
      const client = entry.node === ring.actor ? router.clientOf(entry.count) : 0;
      if (entry.db === SCRIPT_READ) listener.readByScript(entry, client);
      else listener.changed(entry.db, entry, client);
    }
    return true;
  }

  #onLeaderships(from: number, { epoch, sentMs, led }: LeadershipsMessage): void {
    if (this.#listener === undefined) return;
    this.#streaming.add(from);
    // The peer measured the ages after `sentMs`, so subtracting them from `sentMs` never gives too late a time.
    this.#confirm(epoch, sentMs, led);
    this.#checkStart();
  }

  #confirm(epoch: number, atMs: number, led: readonly ConfirmedLeadership[]): void {
    // In another topology, the same partition numbers may cover different keys.
    if (epoch !== this.#deps.leaders.partitions.epoch) return;
    if (epoch !== this.#epoch) this.#confirmedMs.clear();
    this.#epoch = epoch;
    for (const { partition, ageMs } of led) {
      this.#confirmedMs.set(partition, Math.max(atMs - ageMs, this.#confirmedMs.get(partition) ?? -Infinity));
    }
  }

  #checkStart(): void {
    if (this.#onStarted === undefined) return;
    const { clock, peers, ring } = this.#deps;
    const isAwaited = (peer: number): boolean =>
      !this.#streaming.has(peer) && peers.isConnected(peer) && !peers.isDown(peer);
    if (clock.monotonicMs() >= this.#startDeadlineMs || !ring.others.some(isAwaited)) this.#endStart();
  }

  #endStart(): void {
    this.#onStarted?.();
    this.#onStarted = undefined;
  }

  #reset(reason: ResetReason): void {
    if (!this.#ignoredResets.includes(reason)) this.#listener?.reset(reason);
  }
}
