/**
 * Carries waits to the leaders of their keys, and wake-ups back (`docs/internals/blocking.md`). It also keeps the
 * waiters of other nodes' clients. Such a waiter lapses unless it is renewed, so a lost message or node leaves nothing
 * behind.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { EngineKey } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type {
  BlockingWaitRefusedByNonLeader,
  RegisterBlockingWaitsMessage,
  BlockingWaitRequest,
  WakeWaitersMessage,
} from '@torc/wire/peer/wait-messages';
import { FeedCondition } from '@torc/node/blocking/feed-condition';
import { Waiter } from '@torc/node/blocking/waiters';
import {
  LEADER_CHANGE_POLL_INTERVAL_MS,
  WAIT_RENEWAL_INTERVAL_MS,
  type BlockingWaitTransport,
} from '@torc/node/blocking/waits';
import type { NodeParts } from '@torc/node/node-parts';
import { tryDecode } from '../peers/receive-message.ts';
import type { CommandRunner } from '../request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { Router } from './router.ts';

const LAPSE_MS: number = 3 * WAIT_RENEWAL_INTERVAL_MS;

const PROTOCOL_OF_FEED_WAITS = 7;

/** No further wait is added to a message once its commands reach this size. */
const MESSAGE_BYTES: number = 512 * 1024;

export interface BlockingWaitRelayDeps extends PickNodeDependencies<'clock' | 'peers' | 'ring'> {
  readonly node: Pick<NodeParts, 'identity' | 'stamps' | 'waiters' | 'waits'>;
  readonly router: Pick<Router, 'partitionAt' | 'routes'>;
  readonly bootId: number;
}

/** A waiter of another node's client. */
interface RemoteWaiter {
  readonly node: number;
  readonly wait: number;
  readonly waiter: Waiter;
  renewedMs: number;
}

/** The items that will be sent to one peer after the current event. */
interface Outgoing {
  readonly waits: BlockingWaitRequest[];
  readonly ended: number[];
  readonly woken: number[];
  readonly refused: BlockingWaitRefusedByNonLeader[];
  bodyBytes: number;
}

export class BlockingWaitRelay implements BlockingWaitTransport {
  readonly #deps: BlockingWaitRelayDeps;
  readonly #remoteWaiters = new Map<string, RemoteWaiter>();
  readonly #outgoing = new Map<number, Outgoing>();
  #runner: CommandRunner | undefined;
  #timer: Timer | undefined;

  constructor(deps: BlockingWaitRelayDeps) {
    const { handlers } = deps.peers;
    const { waits } = deps.node;
    this.#deps = deps;
    handlers.onMessage('wait', (from, message) => tryDecode(() => this.#onWait(from, message)) === true);
    handlers.onMessage('wake', (from, message) => this.#onWake(from, message));
    handlers.on('reached', (peer) => waits.lostBy(peer));
    waits.link = this;
  }

  begin(runner: CommandRunner): void {
    this.#runner = runner;
  }

  close(): void {
    this.#runner = undefined;
    this.#timer?.cancel();
    for (const name of this.#remoteWaiters.keys()) this.#removeWaiter(name);
  }

  stamp(): number {
    return this.#deps.node.stamps.advance();
  }

  leaderOf(keys: readonly EngineKey[]): number | 'scattered' | undefined {
    const partition = this.#partitionOf(keys);
    return typeof partition === 'number' ? this.#deps.router.routes.to(partition) : partition;
  }

  feedMembers(): readonly number[] | undefined {
    const { peers, ring } = this.#deps;
    const others = ring.topology.members.flatMap(({ actor }) =>
      peers.isConnected(actor) && !peers.isDown(actor) ? actor : [],
    );
    return others.every((actor) => peers.protocols.has(actor, PROTOCOL_OF_FEED_WAITS))
      ? [ring.actor, ...others]
      : undefined;
  }

  register(at: number, wait: BlockingWaitRequest): void {
    const outgoing = this.#outgoingTo(at);
    outgoing.waits.push(wait);
    outgoing.bodyBytes += wait.body.length;
  }

  end(at: number, { wait }: BlockingWaitRequest): void {
    this.#outgoingTo(at).ended.push(wait);
  }

  #partitionOf(keys: readonly EngineKey[]): number | 'scattered' | undefined {
    let shared: number | undefined;
    for (const { bucket, position } of keys) {
      const partition = this.#deps.router.partitionAt(bucket, position);
      if (shared !== undefined && partition !== shared) return 'scattered';
      shared = partition;
    }
    return shared;
  }

  /** Throws a `CodecError` if a command is malformed. */
  #onWait(from: number, { bootId, waits, ended }: RegisterBlockingWaitsMessage): true {
    const nowMs = this.#deps.clock.monotonicMs();
    for (const request of waits) {
      const name = `${from}.${bootId}.${request.wait}`;
      const remote = this.#remoteWaiters.get(name) ?? this.#newRemoteWaiter(from, request);
      if (remote === undefined) continue;
      remote.renewedMs = nowMs;
      this.#remoteWaiters.set(name, remote);
      if (this.#keepsIfLeader(name, remote)) this.#deps.node.waiters.arm(remote.waiter);
    }
    for (const wait of ended) this.#removeWaiter(`${from}.${bootId}.${wait}`);
    this.#checkLater();
    return true;
  }

  #newRemoteWaiter(node: number, { wait, since, body }: BlockingWaitRequest): RemoteWaiter | undefined {
    const interest = this.#runner && (FeedCondition.decode(body) ?? this.#runner.interestOf(body));
    if (interest === undefined) return undefined;
    const waiter = new Waiter(interest, since, () => void this.#outgoingTo(node).woken.push(wait));
    return { node, wait, waiter, renewedMs: 0 };
  }

  /** Refuses a waiter, and returns false, unless this node leads its keys. Any member may append to a feed. */
  #keepsIfLeader(name: string, { node, wait, waiter }: RemoteWaiter): boolean {
    if (waiter.interest instanceof FeedCondition) return true;
    const leader = this.leaderOf(waiter.interest.keys);
    if (leader === this.#deps.node.identity.actor) return true;
    this.#removeWaiter(name);
    this.#outgoingTo(node).refused.push({ wait, leader: typeof leader === 'number' ? leader : 0 });
    return false;
  }

  #removeWaiter(name: string): void {
    const remote = this.#remoteWaiters.get(name);
    this.#remoteWaiters.delete(name);
    if (remote !== undefined) this.#deps.node.waiters.remove(remote.waiter);
  }

  #checkLater(): void {
    if (this.#remoteWaiters.size === 0) return;
    this.#timer ??= this.#deps.clock.setTimer(LEADER_CHANGE_POLL_INTERVAL_MS, () => {
      const nowMs = this.#deps.clock.monotonicMs();
      for (const [name, remote] of this.#remoteWaiters) {
        if (nowMs - remote.renewedMs > LAPSE_MS) this.#removeWaiter(name);
        else this.#keepsIfLeader(name, remote);
      }
      this.#timer = undefined;
      this.#checkLater();
    });
  }

  #onWake(from: number, { woken, refused }: WakeWaitersMessage): void {
    const { node, router } = this.#deps;
    for (const id of woken) node.waits.find(id)?.wake();
    for (const { wait: id, leader } of refused) {
      const wait = node.waits.find(id);
      if (wait?.at.includes(from) !== true) continue;
      const partition = this.#partitionOf(wait.waiter.interest.keys);
      if (typeof partition === 'number') router.routes.heard(partition, leader, from);
      node.waits.lostBy(from, [wait]);
    }
  }

  /** Returns a batch that has room for one more item. */
  #outgoingTo(peer: number): Outgoing {
    let outgoing = this.#outgoing.get(peer);
    if (outgoing !== undefined && !isFull(outgoing)) return outgoing;
    if (outgoing !== undefined) this.#send(peer);
    outgoing = { waits: [], ended: [], woken: [], refused: [], bodyBytes: 0 };
    this.#outgoing.set(peer, outgoing);
    // A wake-up does not wait for the end of the turn, which may sync the log.
    const sent = Promise.resolve().then(() => this.#send(peer));
    void runInBackground(this.#deps.clock, sent);
    return outgoing;
  }

  #send(peer: number): void {
    const { bootId, node, peers } = this.#deps;
    const outgoing = this.#outgoing.get(peer);
    if (outgoing === undefined) return;
    this.#outgoing.delete(peer);
    const { waits, ended, woken, refused } = outgoing;
    const stamp = node.stamps.last;
    if (woken.length + refused.length > 0) peers.send(peer, { kind: 'wake', stamp, woken, refused });
    if (waits.length + ended.length > 0) peers.send(peer, { kind: 'wait', stamp, bootId, waits, ended });
  }
}

function isFull({ waits, ended, woken, refused, bodyBytes }: Outgoing): boolean {
  const items = waits.length + ended.length + woken.length + refused.length;
  return items >= PEER_LIMITS.pageEntries || bodyBytes >= MESSAGE_BYTES;
}
