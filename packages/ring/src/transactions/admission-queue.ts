/**
 * Decides when the commands across slots of a primary may take locks. A command needs a *place* on each of its keys,
 * one on the node, and room in the `transactions` stage of the work memory. Keys have few places, because competitors
 * for a lock are asked for their status and keep other keys locked, so hundreds leave no time for any to commit.
 *
 * 1. A waiting command holds no lock, no memory and no place on the node, so it cannot deadlock. It takes its places
 *    on keys before it waits for the node. All waiters of a key would otherwise move on to the node, and back.
 * 2. It waits for one exhausted resource at a time, in the order of arrival, and delays only that resource's users.
 * 3. It does not wait twice for a key, because two busy keys may never have room at the same moment. A key can
 *    therefore exceed its limit by the commands that other resources admit.
 * 4. An admitted command never waits for more. If it cannot get another key or more memory, it must enter again.
 * 5. A place is not a lock. Safety does not depend on it.
 */
import { assert } from '@torc/base/assert';
import type { MemoryHolding, StageMemory } from '@torc/node/memory/stage-memory';
import { MAX_ADMITTED_KEYS, MAX_COMPETITORS_PER_KEY, MAX_RUNNING_COMMANDS, MAX_WAITERS } from './limits.ts';

/** A key, the node's places, or its memory. */
class Resource {
  readonly holders: Set<AdmissionTicket> = new Set();
  /** Ordered by arrival. */
  readonly waiters: AdmissionTicket[] = [];
  /** The last time at which a holder succeeded. */
  progressMs: number = -Infinity;

  /** Returns the number of waiters that arrived before the command. */
  positionOf({ arrival }: AdmissionTicket): number {
    let [low, high] = [0, this.waiters.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.waiters[middle] as AdmissionTicket).arrival < arrival) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

interface Wait {
  readonly resource: Resource;
  /** The keys for which the command has had its turn. */
  readonly passed: Set<Resource>;
  readonly wake: () => void;
}

/** A command's state in the queue, through all its transactions. Only the queue changes it. */
export interface AdmissionTicket {
  readonly arrival: number;
  /** The keys that the command is known to use. */
  readonly keys: Set<string>;
  readonly memory: MemoryHolding;
  /** The memory that the command was last refused. It is reserved from the next admission on. */
  claimedBytes: number;
  /** A `stalled` command has given up places on keys, and must enter again before its next transaction. */
  state: 'outside' | 'waiting' | 'admitted' | 'stalled';
  wait: Wait | undefined;
  /** The last progress of the resources for which the command has finished waiting. */
  progressMs: number;
}

export class AdmissionQueue {
  waitingCount = 0;
  readonly #stage: StageMemory;
  /** The keys that have a holder. */
  readonly #keys = new Map<string, Resource>();
  readonly #node = new Resource();
  readonly #memory = new Resource();
  #arrivalCount = 0;

  /** Only this queue may use the stage, because other releases would wake no waiter. */
  constructor(stage: StageMemory) {
    this.#stage = stage;
  }

  get isEmpty(): boolean {
    return this.waitingCount + this.#node.holders.size + this.#keys.size + this.#stage.bytes === 0;
  }

  createTicket(keys: readonly string[]): AdmissionTicket {
    return {
      arrival: (this.#arrivalCount += 1),
      keys: new Set(keys),
      memory: this.#stage.growingHolding(),
      claimedBytes: 0,
      state: 'outside',
      wait: undefined,
      progressMs: -Infinity,
    };
  }

  /** First gives up all that the command holds. The promise resolves at its admission, or when it leaves. */
  enter(ticket: AdmissionTicket): 'admitted' | 'overflow' | Promise<void> {
    assert(ticket.state !== 'waiting', 'a command waits for admission once at a time');
    this.leave(ticket);
    const resource = this.#obstacleOf(ticket);
    if (resource === undefined) {
      this.#admit(ticket);
      return 'admitted';
    }
    if (resource.positionOf(ticket) >= MAX_WAITERS) return 'overflow';
    return new Promise((wake) => this.#enqueue(ticket, { resource, passed: new Set(), wake }));
  }

  /** Takes a place on a key that the command has not declared. Returns false if it must enter again. */
  addKey(ticket: AdmissionTicket, key: string): boolean {
    if (!needsPlace(ticket, key)) return true;
    const hasRoom = this.hasRoomFor(ticket, key);
    ticket.keys.add(key);
    if (hasRoom) this.#takePlace(ticket, key);
    return hasRoom;
  }

  /** Whether `addKey` would succeed now. */
  hasRoomFor(ticket: AdmissionTicket, key: string): boolean {
    const resource = this.#keys.get(key);
    return resource === undefined || !needsPlace(ticket, key) || !this.#blocks(resource, ticket);
  }

  /** Whether other commands have places on the first key of an admitted command. */
  isContended({ keys: [first = ''] }: AdmissionTicket): boolean {
    return (this.#keys.get(first)?.holders.size ?? 0) > 1;
  }

  /** Sets the memory of a running command. Returns false if it must enter again. */
  resize(ticket: AdmissionTicket, bytes: number): boolean {
    const { memory } = ticket;
    const beforeBytes = memory.bytes;
    assert(this.#node.holders.has(ticket), 'only an admitted command uses memory');
    memory.set(Math.max(bytes, ticket.claimedBytes));
    if (memory.bytes < beforeBytes) this.#wake(this.#memory);
    const wouldOvertake = beforeBytes === 0 && this.#memory.positionOf(ticket) > 0;
    if (memory.bytes <= beforeBytes || (memory.mayGrow && !wouldOvertake)) return true;
    ticket.claimedBytes = bytes;
    memory.set(beforeBytes);
    return false;
  }

  /** Returns the last time at which a command succeeded that this one had to wait for, or `-Infinity`. */
  progressMsOf({ progressMs, wait }: AdmissionTicket): number {
    if (wait === undefined) return progressMs;
    // The holders of a key may themselves be waiting for the node.
    const [holder] = wait.resource.holders;
    return Math.max(progressMs, wait.resource.progressMs, holder?.wait?.resource.progressMs ?? -Infinity);
  }

  /** Records the progress for the waiters, and frees the keys. The command keeps its memory until it leaves. */
  succeed(ticket: AdmissionTicket, nowMs: number): void {
    this.#node.progressMs = nowMs;
    if (ticket.memory.bytes > 0) this.#memory.progressMs = nowMs;
    for (const key of ticket.keys) {
      const resource = this.#keys.get(key);
      if (resource !== undefined) resource.progressMs = nowMs;
    }
    this.stall(ticket);
  }

  /** Frees the keys of a command that no longer competes for their locks, except those that `isKept` selects. */
  stall(ticket: AdmissionTicket, isKept?: (key: string) => boolean): void {
    if (ticket.state !== 'admitted') return;
    ticket.state = 'stalled';
    this.#freeKeys(ticket, isKept);
  }

  /** Frees all that the command holds, or ends its wait. Idempotent. */
  leave(ticket: AdmissionTicket): void {
    if (ticket.state === 'outside') return;
    if (ticket.state === 'waiting') this.#dequeue(ticket).wake();
    ticket.state = 'outside';
    ticket.memory.release();
    this.#node.holders.delete(ticket);
    this.#freeKeys(ticket);
    this.#wake(this.#memory);
    this.#wake(this.#node);
  }

  #freeKeys(ticket: AdmissionTicket, isKept?: (key: string) => boolean): void {
    const freed = [...ticket.keys].filter(
      (key) => isKept?.(key) !== true && this.#keys.get(key)?.holders.delete(ticket),
    );
    for (const key of freed) {
      const resource = this.#keys.get(key) as Resource;
      this.#wake(resource);
      if (resource.holders.size > 0) continue;
      assert(resource.waiters.length === 0, 'a command waits for a key only while others hold it');
      this.#keys.delete(key);
    }
  }

  /** While the resource has room, admits its first waiter, or moves it to the next resource that it lacks. */
  #wake(resource: Resource): void {
    const { waiters } = resource;
    for (let first = waiters[0]; first !== undefined && !this.#blocks(resource, first); first = waiters[0]) {
      first.wait?.passed.add(resource);
      const obstacle = this.#obstacleOf(first);
      const wait = this.#dequeue(first);
      if (obstacle === undefined) {
        this.#admit(first);
        wait.wake();
      } else this.#enqueue(first, { ...wait, resource: obstacle });
    }
  }

  #obstacleOf(ticket: AdmissionTicket): Resource | undefined {
    for (const key of ticket.keys) {
      const resource = this.#keys.get(key);
      if (resource === undefined || resource.holders.has(ticket) || ticket.wait?.passed.has(resource) === true)
        continue;
      if (this.#blocks(resource, ticket)) return resource;
    }
    if (ticket.claimedBytes > 0 && this.#blocks(this.#memory, ticket)) return this.#memory;
    return this.#blocks(this.#node, ticket) ? this.#node : undefined;
  }

  #blocks(resource: Resource, { arrival, claimedBytes }: AdmissionTicket): boolean {
    if ((resource.waiters[0]?.arrival ?? arrival) < arrival) return true;
    if (resource === this.#memory) return this.#stage.bytes > 0 && this.#stage.excessBytes + claimedBytes > 0;
    return resource.holders.size >= (resource === this.#node ? MAX_RUNNING_COMMANDS : MAX_COMPETITORS_PER_KEY);
  }

  #admit(ticket: AdmissionTicket): void {
    ticket.state = 'admitted';
    ticket.memory.set(ticket.claimedBytes);
    this.#node.holders.add(ticket);
    assert(this.#node.holders.size <= MAX_RUNNING_COMMANDS, 'the number of running commands is limited');
    for (const key of ticket.keys) this.#takePlace(ticket, key);
  }

  #takePlace(ticket: AdmissionTicket, key: string): void {
    const resource = this.#keys.getOrInsertComputed(key, () => new Resource());
    resource.holders.add(ticket);
  }

  #enqueue(ticket: AdmissionTicket, wait: Wait): void {
    assert(ticket.memory.bytes === 0 && !this.#node.holders.has(ticket), 'a waiting command holds only keys');
    if (wait.resource === this.#node) for (const key of ticket.keys) this.#takePlace(ticket, key);
    wait.resource.waiters.splice(wait.resource.positionOf(ticket), 0, ticket);
    ticket.state = 'waiting';
    ticket.wait = wait;
    this.waitingCount += 1;
  }

  #dequeue(ticket: AdmissionTicket): Wait {
    const wait = ticket.wait as Wait;
    const [removed] = wait.resource.waiters.splice(wait.resource.positionOf(ticket), 1);
    assert(removed === ticket, 'waiters are ordered by arrival');
    ticket.progressMs = this.progressMsOf(ticket);
    ticket.wait = undefined;
    this.waitingCount -= 1;
    return wait;
  }
}

function needsPlace({ keys, state }: AdmissionTicket, key: string): boolean {
  return state === 'admitted' && !keys.has(key) && keys.size < MAX_ADMITTED_KEYS;
}
