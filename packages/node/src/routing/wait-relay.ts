/**
 * Carries waits to the leaders of their keys, and wake-ups back (`docs/internals/blocking.md`). It also keeps the
 * waiters of other nodes' clients. Such a waiter lapses unless it is renewed, so a lost message or node leaves nothing
 * behind.
 */
import type { Timer } from '@torc/base/ports/clock';
import { COLLECTIONS } from '@torc/base/ports/transport';
import type { EngineKey } from '@torc/storage/key';
import { runAside } from '@torc/storage/run-aside';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { RefusedWait, Wait, WaitRequest, Wake } from '@torc/wire/peer/wait-messages';
import { Waiter } from '../blocking/waiters.ts';
import { CHECK_MS, RENEW_MS, type WaitLink } from '../blocking/waits.ts';
import { decoded } from '../peers/receive-message.ts';
import type { CommandRunner } from '../request.ts';
import type { Needs } from '../shared-parts.ts';
import type { Router } from './router.ts';

const LAPSE_MS: number = 3 * RENEW_MS;

/** No further wait is added to a message once its commands reach this size. */
const MESSAGE_BYTES: number = 512 * 1024;

export interface WaitRelayParts extends Needs<'clock' | 'node' | 'peers'> {
  readonly router: Pick<Router, 'partitionAt' | 'routes'>;
  readonly life: number;
}

/** A waiter of another node's client. */
interface Guest {
  readonly node: number;
  readonly wait: number;
  readonly waiter: Waiter;
  renewedMs: number;
}

/** The items that will be sent to one peer after the current event. */
interface Outgoing {
  readonly waits: WaitRequest[];
  readonly ended: number[];
  readonly woken: number[];
  readonly refused: RefusedWait[];
  bodyBytes: number;
}

export class WaitRelay implements WaitLink {
  readonly #parts: WaitRelayParts;
  readonly #guests = new Map<string, Guest>();
  readonly #outgoing = new Map<number, Outgoing>();
  #runner: CommandRunner | undefined;
  #timer: Timer | undefined;

  constructor(parts: WaitRelayParts) {
    const { handlers } = parts.peers;
    const { waits } = parts.node;
    this.#parts = parts;
    handlers.onMessage('wait', (from, message) => decoded(() => this.#onWait(from, message)) === true);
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
    for (const name of this.#guests.keys()) this.#dismiss(name);
  }

  stamp(): number {
    return this.#parts.node.stamps.advance();
  }

  leaderOf(keys: readonly EngineKey[]): number | 'scattered' | undefined {
    const partition = this.#partitionOf(keys);
    return typeof partition === 'number' ? this.#parts.router.routes.to(partition) : partition;
  }

  register(at: number, wait: WaitRequest): void {
    const outgoing = this.#outgoingTo(at);
    outgoing.waits.push(wait);
    outgoing.bodyBytes += wait.body.length;
  }

  end(at: number, { wait }: WaitRequest): void {
    this.#outgoingTo(at).ended.push(wait);
  }

  #partitionOf(keys: readonly EngineKey[]): number | 'scattered' | undefined {
    let shared: number | undefined;
    for (const { bucket, position } of keys) {
      const partition = this.#parts.router.partitionAt(bucket, position);
      if (shared !== undefined && partition !== shared) return 'scattered';
      shared = partition;
    }
    return shared;
  }

  /** Throws a `CodecError` if a command is malformed. */
  #onWait(from: number, { life, waits, ended }: Wait): true {
    const nowMs = this.#parts.clock.monotonicMs();
    for (const request of waits) {
      const name = `${from}.${life}.${request.wait}`;
      const guest = this.#guests.get(name) ?? this.#newGuest(from, request);
      if (guest === undefined) continue;
      guest.renewedMs = nowMs;
      this.#guests.set(name, guest);
      if (this.#keepsIfLeader(name, guest)) this.#parts.node.waiters.arm(guest.waiter);
    }
    for (const wait of ended) this.#dismiss(`${from}.${life}.${wait}`);
    this.#checkLater();
    return true;
  }

  #newGuest(node: number, { wait, since, body }: WaitRequest): Guest | undefined {
    const interest = this.#runner?.interestOf(body);
    if (interest === undefined) return undefined;
    const waiter = new Waiter(interest, since, () => void this.#outgoingTo(node).woken.push(wait));
    return { node, wait, waiter, renewedMs: 0 };
  }

  /** Refuses a waiter, and returns false, unless this node leads its keys. */
  #keepsIfLeader(name: string, { node, wait, waiter }: Guest): boolean {
    const leader = this.leaderOf(waiter.interest.keys);
    if (leader === this.#parts.node.identity.actor) return true;
    this.#dismiss(name);
    this.#outgoingTo(node).refused.push({ wait, leader: typeof leader === 'number' ? leader : 0 });
    return false;
  }

  #dismiss(name: string): void {
    const guest = this.#guests.get(name);
    this.#guests.delete(name);
    if (guest !== undefined) this.#parts.node.waiters.remove(guest.waiter);
  }

  #checkLater(): void {
    if (this.#guests.size === 0) return;
    this.#timer ??= this.#parts.clock.setTimer(CHECK_MS, () => {
      const nowMs = this.#parts.clock.monotonicMs();
      for (const [name, guest] of this.#guests) {
        if (nowMs - guest.renewedMs > LAPSE_MS) this.#dismiss(name);
        else this.#keepsIfLeader(name, guest);
      }
      this.#timer = undefined;
      this.#checkLater();
    });
  }

  #onWake(from: number, { woken, refused }: Wake): void {
    const { node, router } = this.#parts;
    for (const id of woken) node.waits.find(id)?.wake();
    for (const { wait: id, leader } of refused) {
      const wait = node.waits.find(id);
      if (wait?.at !== from) continue;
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
    void runAside(this.#parts.clock, sent);
    return outgoing;
  }

  #send(peer: number): void {
    const { life, node, peers } = this.#parts;
    const outgoing = this.#outgoing.get(peer);
    if (outgoing === undefined) return;
    this.#outgoing.delete(peer);
    // A client can block before this node knows that a member runs an older release, which may then become the leader.
    if (!peers.hasFeature(peer, COLLECTIONS)) return;
    const { waits, ended, woken, refused } = outgoing;
    const stamp = node.stamps.last;
    if (woken.length + refused.length > 0) peers.send(peer, { kind: 'wake', stamp, woken, refused });
    if (waits.length + ended.length > 0) peers.send(peer, { kind: 'wait', stamp, life, waits, ended });
  }
}

function isFull({ waits, ended, woken, refused, bodyBytes }: Outgoing): boolean {
  const items = waits.length + ended.length + woken.length + refused.length;
  return items >= PEER_LIMITS.pageEntries || bodyBytes >= MESSAGE_BYTES;
}
