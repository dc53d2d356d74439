/**
 * A wait represents one of this node's blocked clients. It is kept registered as a waiter at the leader of its keys,
 * which may be this node (`docs/internals/blocking.md`).
 *
 * 1. An armed wait is renewed every `WAIT_RENEWAL_INTERVAL_MS`, and registered again when its keys have another leader.
 *    This repairs every lost message, and covers the changes that are not writes, such as an expiry or a rollback.
 * 2. A wait is woken at most once for each call of `arm`.
 * 3. A wait for a change feed is registered at every reachable member, and woken when those change.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { EngineKey } from '@torc/storage/key';
import type { BlockingWaitRequest } from '@torc/wire/peer/wait-messages';
import { FeedCondition } from './feed-condition.ts';
import { type WaitCondition, Waiter, type Waiters } from './waiters.ts';

export const WAIT_RENEWAL_INTERVAL_MS = 1000;

/** The interval at which a ring member looks for new leaders. */
export const LEADER_CHANGE_POLL_INTERVAL_MS = 100;

/** The memory of all waits of a node. Published in `docs/reference/limits.md`. */
export const MAX_BLOCKING_WAITS_MEMORY_BYTES: number = 64 * 1024 * 1024;

/** An estimate of the memory that a wait takes for each key, besides the key's bytes. */
const KEY_OVERHEAD_BYTES = 512;

export interface BlockingWaitListener {
  /** A key may be ready. The owner runs its command again, and then arms or ends the wait. */
  woken(): void;
  /** The node is stopping. The owner must end the wait. */
  stopped(): void;
}

export class ClientWait implements BlockingWaitRequest {
  readonly wait: number;
  readonly since: number;
  readonly body: Uint8Array;
  /** @internal The form in which the wait is registered if this node is the leader. */
  readonly waiter: Waiter;
  /** @internal */
  readonly owner: BlockingWaitListener;
  /** @internal The nodes at which the wait is registered. */
  at: readonly number[] = [];
  /** @internal */
  renewedMs = 0;
  /** @internal */
  isArmed = false;

  constructor({ wait, since, body }: BlockingWaitRequest, interest: WaitCondition, owner: BlockingWaitListener) {
    this.wait = wait;
    this.since = since;
    this.body = body;
    this.owner = owner;
    this.waiter = new Waiter(interest, since, () => this.wake());
  }

  wake(): void {
    if (!this.isArmed) return;
    this.isArmed = false;
    this.owner.woken();
  }
}

/** Connects the waits of a ring member to the leaders. */
export interface BlockingWaitTransport {
  /** Returns a timestamp above all that this node has seen. */
  stamp(): number;
  /** Returns the node to register at, if there is one now, or `scattered` if the keys are in several partitions. */
  leaderOf(keys: readonly EngineKey[]): number | 'scattered' | undefined;
  /** Returns this node and the reachable members, or `undefined` if one of them cannot wait for a feed. */
  feedMembers(): readonly number[] | undefined;
  register(at: number, wait: BlockingWaitRequest): void;
  end(at: number, wait: BlockingWaitRequest): void;
}

export interface ClientWaitsDeps {
  readonly clock: Clock;
  readonly probe: TestInstrumentationProbe;
  readonly actor: number;
  readonly waiters: Waiters;
}

export class ClientWaits {
  /** Set when the node becomes a ring member. */
  link: BlockingWaitTransport | undefined;
  isStopped = false;
  readonly #deps: ClientWaitsDeps;
  readonly #waits = new Map<number, ClientWait>();
  readonly #skipsRenewal: boolean;
  #count = 0;
  #heldBytes = 0;
  #timer: Timer | undefined;

  constructor(deps: ClientWaitsDeps) {
    this.#deps = deps;
    this.#skipsRenewal = deps.probe.planted('waiter-not-renewed');
  }

  /**
   * Creates a wait, which is not armed yet. `body` is the command, from which another node derives `interest`. Returns
   * `undefined` if the node has too many waits.
   */
  open(body: Uint8Array, interest: WaitCondition, owner: BlockingWaitListener): ClientWait | undefined {
    const wait = new ClientWait({ wait: this.#count + 1, since: this.link?.stamp() ?? 0, body }, interest, owner);
    if (this.#heldBytes + sizeOf(wait) > MAX_BLOCKING_WAITS_MEMORY_BYTES) return undefined;
    this.#count += 1;
    this.#heldBytes += sizeOf(wait);
    this.#waits.set(wait.wait, wait);
    this.#checkLater();
    return wait;
  }

  arm(wait: ClientWait): void {
    wait.isArmed = true;
    this.#register(wait, this.#nodesOf(wait) ?? [], this.#deps.clock.monotonicMs());
  }

  end(wait: ClientWait): void {
    wait.isArmed = false;
    this.#register(wait, [], 0);
    this.#heldBytes -= sizeOf(wait);
    this.#waits.delete(wait.wait);
    if (this.#waits.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Returns a wait that has not ended, by its id. */
  find(id: number): ClientWait | undefined {
    return this.#waits.get(id);
  }

  /** Call when a node has lost or refused its waiters. They are registered again with the next check. */
  lostBy(node: number, waits: Iterable<ClientWait> = this.#waits.values()): void {
    for (const wait of waits) wait.at = wait.at.filter((one) => one !== node);
  }

  stop(): void {
    this.isStopped = true;
    for (const wait of this.#waits.values()) wait.owner.stopped();
  }

  /** Returns `undefined` if no registration can cover the wait. */
  #nodesOf({ waiter: { interest } }: ClientWait): readonly number[] | undefined {
    if (this.link === undefined) return [this.#deps.actor];
    if (interest instanceof FeedCondition) return this.link.feedMembers();
    const leader = this.link.leaderOf(interest.keys);
    if (leader === 'scattered') return undefined;
    return leader === undefined ? [] : [leader];
  }

  /** Also withdraws the wait from all other nodes. */
  #register(wait: ClientWait, nodes: readonly number[], nowMs: number): void {
    const { actor, waiters } = this.#deps;
    for (const node of wait.at) {
      if (nodes.includes(node)) continue;
      if (node === actor) waiters.remove(wait.waiter);
      else this.link?.end(node, wait);
    }
    wait.at = nodes;
    wait.renewedMs = nowMs;
    for (const node of nodes) {
      if (node === actor) waiters.arm(wait.waiter);
      else this.link?.register(node, wait);
    }
  }

  #checkLater(): void {
    if (this.#waits.size === 0 || this.#skipsRenewal) return;
    this.#timer ??= this.#deps.clock.setTimer(
      this.link === undefined ? WAIT_RENEWAL_INTERVAL_MS : LEADER_CHANGE_POLL_INTERVAL_MS,
      () => this.#check(),
    );
  }

  #check(): void {
    const nowMs = this.#deps.clock.monotonicMs();
    this.#timer = undefined;
    for (const wait of Array.from(this.#waits.values())) {
      if (!wait.isArmed) continue;
      const nodes = this.#nodesOf(wait);
      const hasMoved = nodes?.length !== wait.at.length || nodes.some((node, index) => node !== wait.at[index]);
      // Without nodes, the owner's next attempt divides keys that are now in several partitions, or polls a feed.
      if (nodes === undefined || (hasMoved && wait.waiter.interest instanceof FeedCondition)) wait.wake();
      else if (hasMoved || nowMs - wait.renewedMs >= WAIT_RENEWAL_INTERVAL_MS) this.#register(wait, nodes, nowMs);
    }
    this.#checkLater();
  }
}

function sizeOf({ body, waiter }: ClientWait): number {
  return 2 * body.length + waiter.interest.keys.length * KEY_OVERHEAD_BYTES;
}
