/**
 * Streams the keys that this node changes as a leader to the members that have tracking clients. The receiving side is
 * in `key-change-subscription.ts`.
 *
 * 1. A subscription ends with the connection on which it arrived, and that connection neither loses nor reorders
 *    messages. A new subscription begins with a reset.
 * 2. If keys had to be dropped, the next message to that subscriber carries a reset.
 * 3. Changed keys are sent before the results of forwarded commands, on the same connection.
 * 4. Each renewal of a subscription is answered with this node's leaderships, after all pending keys have been sent.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import type { Timer } from '@torc/base/ports/clock';
import type { RequestId } from '@torc/cluster/replication/messages';
import type {
  ConfirmedLeadership,
  StreamResetReason,
  SubscribeToKeyChangesMessage,
} from '@torc/wire/peer/tracking-messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { KeyBytes, KeyChangeListener, KeyChangeRelay } from '@torc/node/tracking/key-changes';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { Router } from '../routing/router.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import { SCRIPT_READ, writeEntry } from './codec.ts';
import { KeyChangeSubscription } from './key-change-subscription.ts';

/**
 * Limits on the size of the changed keys: per event-loop turn, and per subscriber between two renewals. The second
 * limit keeps a slow subscriber from filling the connection. Beyond either, a reset replaces the keys. Published in
 * `docs/reference/limits.md`.
 */
const MAX_TURN_BYTES = 1024 * 1024;
const MAX_UNRENEWED_BYTES = 8 * 1024 * 1024;

/** The interval at which subscriptions are checked. One that was not renewed since the previous check is removed. */
const LAPSE_MS = 5000;

/** Leaderships whose last confirmation is older than this are not reported. */
const MAX_AGE_MS = 60_000;

const NO_KEYS = new Uint8Array(0);

export interface RingKeyChangeRelayDeps extends PickNodeDependencies<'clock' | 'peers' | 'probe' | 'ring'> {
  readonly node: Pick<NodeParts, 'keyChanges' | 'stamps'>;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly bootId: number;
}

interface Subscriber {
  readonly node: number;
  readonly bootId: number;
  /** Whether the subscriber has missed keys, and has not been sent a reset since. */
  hasGap: boolean;
  unrenewedBytes: number;
  isRenewed: boolean;
}

export class RingKeyChangeRelay implements KeyChangeRelay {
  readonly #deps: RingKeyChangeRelayDeps;
  readonly #subscription: KeyChangeSubscription;
  readonly #subscribers = new Map<number, Subscriber>();
  /** The unsent reports of this event-loop turn: an optional reset, and the entries that follow it. */
  #reset: StreamResetReason | undefined = undefined;
  readonly #entries = new ByteWriter();
  #lapseTimer: Timer | undefined;
  readonly #losesKeys: boolean;

  constructor(deps: RingKeyChangeRelayDeps) {
    const { handlers } = deps.peers;
    this.#deps = deps;
    this.#losesKeys = deps.probe.planted('invalidation-lost');
    this.#subscription = new KeyChangeSubscription({ ...deps, ownLeaderships: () => this.#leaderships() });
    handlers.onMessage('subscribe-keys', (from, message) => this.#renew(from, message));
    handlers.on('left', (peer) => this.#remove(peer));
    deps.node.keyChanges.enterRing(this);
  }

  get hasSubscribers(): boolean {
    return this.#subscribers.size > 0;
  }

  get runningRequest(): RequestId | undefined {
    return this.#deps.router.runningRequest;
  }

  clientOf({ node, boot, count }: RequestId): number {
    const { bootId, ring, router } = this.#deps;
    return node === ring.actor && boot === bootId ? router.clientOf(count) : 0;
  }

  changed(db: number, key: KeyBytes, request: RequestId | undefined): void {
    if (this.#subscribers.size === 0 || (this.#losesKeys && request === undefined)) return;
    this.#add(db, key, request !== undefined && this.#isFromSubscriber(request) ? request : undefined);
  }

  readByScript(key: KeyBytes, request: RequestId): void {
    if (this.#isFromSubscriber(request)) this.#add(SCRIPT_READ, key, request);
  }

  reset(reason: StreamResetReason): void {
    if (this.#subscribers.size === 0) return;
    // Do not overwrite `flush`: unlike the other reasons, it is also sent to clients that have cached nothing.
    if (this.#reset !== 'flush') this.#reset = reason;
    this.#entries.end = 0;
    this.#deps.leaders.wake();
  }

  flush(): void {
    if (this.#entries.end === 0 && this.#reset === undefined) return;
    const body = this.#entries.written;
    for (const subscriber of this.#subscribers.values()) {
      subscriber.unrenewedBytes += body.length;
      if (subscriber.unrenewedBytes > MAX_UNRENEWED_BYTES) subscriber.hasGap = true;
      else this.#send(subscriber, this.#reset, body);
    }
    this.#reset = undefined;
    this.#entries.end = 0;
  }

  subscribe(listener: KeyChangeListener): Promise<void> {
    return this.#subscription.start(listener);
  }

  unsubscribe(): void {
    this.#subscription.stop();
  }

  close(): void {
    this.#subscription.close();
    this.#lapseTimer?.cancel();
    for (const peer of this.#subscribers.keys()) this.#remove(peer);
  }

  /** Compares the boot id too, because request numbers repeat after the subscriber has restarted. */
  #isFromSubscriber({ node, boot }: RequestId): boolean {
    return this.#subscribers.get(node)?.bootId === boot;
  }

  #add(db: number, key: KeyBytes, request: RequestId | undefined): void {
    if (this.#entries.end >= MAX_TURN_BYTES) this.reset('link');
    if (this.#entries.end === 0) this.#deps.leaders.wake();
    writeEntry(this.#entries, db, key, request);
  }

  #send(subscriber: Subscriber, ownReset: StreamResetReason | undefined, body: Uint8Array): void {
    const { node, peers } = this.#deps;
    const reset = ownReset ?? (subscriber.hasGap ? 'link' : undefined);
    const message = { kind: 'changed-keys', stamp: node.stamps.last, body } as const;
    subscriber.hasGap = !peers.sendBack(subscriber.node, reset === undefined ? message : { ...message, reset });
  }

  #renew(from: number, { bootId, sentMs }: SubscribeToKeyChangesMessage): void {
    const { clock, leaders, node, peers } = this.#deps;
    this.flush();
    let subscriber = this.#subscribers.get(from);
    if (subscriber === undefined) {
      subscriber = { node: from, bootId, hasGap: true, unrenewedBytes: 0, isRenewed: true };
      this.#subscribers.set(from, subscriber);
      node.keyChanges.updateHook();
      this.#lapseTimer ??= clock.setTimer(LAPSE_MS, this.#removeLapsed);
    }
    subscriber.unrenewedBytes = 0;
    subscriber.isRenewed = true;
    if (subscriber.hasGap) this.#send(subscriber, undefined, NO_KEYS);
    if (subscriber.hasGap) return;
    const { epoch } = leaders.partitions;
    peers.sendBack(from, { kind: 'leaderships', stamp: node.stamps.last, sentMs, epoch, led: this.#leaderships() });
  }

  /** Lists this node's leaderships, and renews their leases so that the next call finds recent confirmations. */
  #leaderships(): ConfirmedLeadership[] {
    const { clock, leaders, router } = this.#deps;
    const nowMs = clock.monotonicMs();
    const leadership = leaders.trusted;
    const led: ConfirmedLeadership[] = [];
    // The router lists a partition only after it has reported the reset for the new leadership.
    for (const partition of router.ledPartitions) {
      const ageMs = Math.max(0, Math.ceil(nowMs - (leadership?.renewLease(partition, nowMs) ?? -Infinity)));
      if (ageMs <= MAX_AGE_MS) led.push({ partition, ageMs });
    }
    leaders.wake();
    return led;
  }

  readonly #removeLapsed = (): void => {
    for (const subscriber of this.#subscribers.values()) {
      if (subscriber.isRenewed) subscriber.isRenewed = false;
      else this.#remove(subscriber.node);
    }
    this.#lapseTimer = this.hasSubscribers ? this.#deps.clock.setTimer(LAPSE_MS, this.#removeLapsed) : undefined;
  };

  #remove(peer: number): void {
    if (this.#subscribers.delete(peer)) this.#deps.node.keyChanges.updateHook();
  }
}
