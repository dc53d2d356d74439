/**
 * The locks and intents in the slots that a node leads, and the commands that wait for them. Conflicts are decided by
 * wound-wait: a command waits for the lock of an older transaction, and ends that of a younger one.
 *
 * 1. A key has at most one lock. An intent is a lock that has been prepared.
 * 2. A lock that is not prepared may end at any time. Its transaction notices that by the token, which is never reused.
 * 3. A prepared lock ends only with the outcome of its transaction, or with the leader's term.
 * 4. Waits lead only to older transactions, or to prepared ones, which wait for no lock. So there is no deadlock.
 * 5. The end of a lock wakes only the oldest transaction that waits for each key. The others then wait for that one.
 */
import { assert } from '@torc/base/assert';
import type { SlotId, TransactionInfo } from './messages.ts';

/**
 * Waiting is useless in two cases:
 * - `in-doubt`: the outcome of the awaited intent cannot be determined or applied.
 * - `busy`: the awaited lock belongs to a script that has run for too long.
 */
export type WaitOutcome = 'changed' | 'in-doubt' | 'busy';

type WaitState = 'pending' | 'in-doubt' | 'busy' | 'ended';

interface Waiter {
  readonly stamp: number;
  readonly owner: SlotLock | undefined;
  readonly wake: (outcome: WaitOutcome) => void;
}

/** The commands that wait for one obstacle. */
export class WaitQueue {
  #state: WaitState = 'pending';
  #waiters: Waiter[] = [];

  get isEmpty(): boolean {
    return this.#waiters.length === 0;
  }

  get isInDoubt(): boolean {
    return this.#state === 'in-doubt';
  }

  get isBusy(): boolean {
    return this.#state === 'busy';
  }

  /** `stamp` is the age of the waiting command. `owner` is the lock that it wants to extend, if any. */
  wait(stamp: number, owner?: SlotLock): Promise<WaitOutcome> {
    if (this.#state !== 'pending') return Promise.resolve(outcomeOf(this.#state));
    return new Promise((wake) => void this.#waiters.push({ stamp, owner, wake }));
  }

  /** The locks that wait here. */
  owners(): SlotLock[] {
    return this.#waiters.flatMap(({ owner }) => owner ?? []);
  }

  /** Removes the waiters of a lock. They move to `next`, or are woken if they cannot wait there. */
  withdraw(lock: SlotLock, next?: WaitQueue): void {
    const removed = this.#waiters.filter(({ owner }) => owner === lock);
    this.#waiters = this.#waiters.filter(({ owner }) => owner !== lock);
    if (next !== undefined && next.#state === 'pending') next.#waiters.push(...removed);
    else for (const { wake } of removed) wake('changed');
  }

  /** Changes the state, and wakes all waiters, oldest first. */
  update(state: WaitState): void {
    if (this.#state === 'ended') return;
    this.#state = state;
    if (this.isEmpty) return;
    const waiters = this.#waiters.sort((a, b) => a.stamp - b.stamp);
    this.#waiters = [];
    for (const { wake } of waiters) wake(outcomeOf(state));
  }
}

function outcomeOf(state: WaitState): WaitOutcome {
  return state === 'in-doubt' || state === 'busy' ? state : 'changed';
}

/** A transaction's lock on some keys of one slot. */
export interface SlotLock {
  readonly transaction: TransactionInfo;
  readonly slot: SlotId;
  readonly partition: number;
  readonly token: string;
  readonly keys: Set<string>;
  readonly queue: WaitQueue;
  /** The keys that the transaction writes. Undefined until the lock is prepared. */
  written: ReadonlySet<string> | undefined;
  /** The monotonic time of the first grant. Used only to report contention. */
  grantedMs: number | undefined;
}

/** The locks that one transaction has on this node. */
export interface TransactionLocks {
  readonly transaction: TransactionInfo;
  readonly locks: Map<SlotId, SlotLock>;
  /** The time since the transaction was last heard from. The caller advances it, and resolving an intent resets it. */
  silentMs: number;
}

/** A slot that has had several locks at once. Most have only one, whose own keys then serve as the index. */
class SharedSlot {
  readonly locks = new Set<SlotLock>();
  readonly byKey = new Map<string, SlotLock>();

  constructor(first: SlotLock) {
    this.locks.add(first);
    for (const key of first.keys) this.byKey.set(key, first);
  }
}

export class LockTable {
  readonly #all = new Set<SlotLock>();
  readonly #slots = new Map<SlotId, SlotLock | SharedSlot>();
  readonly #partitions = new Map<number, Set<SlotLock>>();
  readonly #transactions = new Map<string, TransactionLocks>();
  /** For each lock that lacks keys, the first of them and the lock for which it waits. */
  readonly #waits = new Map<SlotLock, { readonly key: string; obstacle: SlotLock }>();
  readonly #onChange: () => void;
  readonly #olderWaits: boolean;

  /** `onChange` is called when a lock has been added or removed. `olderWaits` is a planted bug. */
  constructor(onChange: () => void, olderWaits = false) {
    this.#onChange = onChange;
    this.#olderWaits = olderWaits;
  }

  get all(): ReadonlySet<SlotLock> {
    return this.#all;
  }

  get transactions(): Iterable<TransactionLocks> {
    return this.#transactions.values();
  }

  /** The number of locks that wait for keys. */
  get waitingCount(): number {
    return this.#waits.size;
  }

  hasLocksIn(slot: SlotId): boolean {
    return this.#slots.has(slot);
  }

  holderOf(slot: SlotId, key: string): SlotLock | undefined {
    const locked = this.#slots.get(slot);
    if (locked instanceof SharedSlot) return locked.byKey.get(key);
    return locked?.keys.has(key) === true ? locked : undefined;
  }

  locksIn(slot: SlotId): SlotLock[] {
    const locked = this.#slots.get(slot);
    if (locked === undefined) return [];
    return locked instanceof SharedSlot ? [...locked.locks] : [locked];
  }

  locksInPartition(partition: number): SlotLock[] {
    return [...(this.#partitions.get(partition) ?? [])];
  }

  find(slot: SlotId, transactionId: string): SlotLock | undefined {
    return this.#transactions.get(transactionId)?.locks.get(slot);
  }

  /** Adds a lock without keys. */
  open({
    transaction,
    slot,
    partition,
    token,
  }: Pick<SlotLock, 'transaction' | 'slot' | 'partition' | 'token'>): SlotLock {
    const keys = new Set<string>();
    const queue = new WaitQueue();
    const lock: SlotLock = {
      transaction,
      slot,
      partition,
      token,
      keys,
      queue,
      written: undefined,
      grantedMs: undefined,
    };
    this.#all.add(lock);
    this.#addToIndexes(lock);
    this.#onChange();
    return lock;
  }

  /**
   * Adds keys to a lock. Returns another lock if some of them must wait for it. The available keys are added even then,
   * so that younger transactions cannot keep taking them.
   */
  extend(lock: SlotLock, keys: readonly string[]): SlotLock | undefined {
    assert(this.#all.has(lock) && lock.written === undefined, 'only an open lock can gain keys');
    const locked = this.#slots.get(lock.slot);
    const byKey = locked instanceof SharedSlot ? locked.byKey : undefined;
    this.#waits.delete(lock);
    let obstacle: SlotLock | undefined;
    for (const key of keys) {
      const holder = byKey?.get(key);
      if (holder === lock) continue;
      if (holder !== undefined && !this.preempt(holder, isOlder(holder.transaction, lock.transaction))) {
        if (obstacle === undefined) this.#waits.set(lock, { key, obstacle: holder });
        obstacle ??= holder;
        continue;
      }
      byKey?.set(key, lock);
      lock.keys.add(key);
    }
    return obstacle;
  }

  /** Resolves when the obstacle that `extend` has returned changes, or when the waiting lock itself ends. */
  wait(lock: SlotLock, obstacle: SlotLock): Promise<WaitOutcome> {
    const isSafe = obstacle.written !== undefined || isOlder(obstacle.transaction, lock.transaction);
    assert(isSafe || this.#olderWaits, 'a transaction waits only for an older or a prepared one');
    return obstacle.queue.wait(lock.transaction.stamp, lock);
  }

  /** Ends a lock for a command that needs one of its keys. Returns false if that command must wait instead. */
  preempt(holder: SlotLock, isHolderOlder: boolean): boolean {
    if (holder.written !== undefined || isHolderOlder || this.#olderWaits) return false;
    this.end(holder);
    return true;
  }

  end(lock: SlotLock): void {
    if (!this.#all.delete(lock)) return;
    this.#waits.get(lock)?.obstacle.queue.withdraw(lock);
    this.#waits.delete(lock);
    this.#removeFromIndexes(lock);
    if (!lock.queue.isEmpty) this.#passWaitersOn(lock);
    lock.queue.update('ended');
    this.#onChange();
  }

  #addToIndexes(lock: SlotLock): void {
    const { partition, slot, transaction } = lock;
    const held = this.#transactions.getOrInsertComputed(transaction.id, () => ({
      transaction,
      locks: new Map(),
      silentMs: 0,
    }));
    assert(!held.locks.has(slot), 'a transaction has at most one lock in a slot');
    held.locks.set(slot, lock);
    this.#partitions.getOrInsertComputed(partition, () => new Set()).add(lock);
    const locked = this.#slots.getOrInsert(slot, lock);
    if (locked === lock) return;
    const shared = locked instanceof SharedSlot ? locked : new SharedSlot(locked);
    shared.locks.add(lock);
    this.#slots.set(slot, shared);
  }

  #removeFromIndexes(lock: SlotLock): void {
    const { partition, slot, transaction } = lock;
    const held = this.#transactions.get(transaction.id) as TransactionLocks;
    held.locks.delete(slot);
    if (lock.written !== undefined) held.silentMs = 0;
    if (held.locks.size === 0) this.#transactions.delete(transaction.id);
    this.#partitions.get(partition)?.delete(lock);
    const locked = this.#slots.get(slot);
    if (locked instanceof SharedSlot) {
      for (const key of lock.keys) {
        assert(locked.byKey.get(key) === lock, 'a key has at most one lock');
        locked.byKey.delete(key);
      }
      locked.locks.delete(lock);
      if (locked.locks.size > 0) return;
    }
    this.#slots.delete(slot);
  }

  #passWaitersOn(ended: SlotLock): void {
    const oldestByKey = new Map<string, SlotLock>();
    for (const lock of ended.queue.owners().sort((a, b) => compareAges(a.transaction, b.transaction))) {
      const wait = this.#waits.get(lock);
      if (wait?.obstacle !== ended) continue;
      const oldest = oldestByKey.get(wait.key);
      if (oldest === undefined) oldestByKey.set(wait.key, lock);
      else if (isOlder(oldest.transaction, lock.transaction)) {
        wait.obstacle = oldest;
        ended.queue.withdraw(lock, oldest.queue);
      }
    }
  }
}

/** False for two attempts with one age, so a new attempt does not wait for the locks of an aborted one. */
function isOlder(one: TransactionInfo, other: TransactionInfo): boolean {
  return compareAges(one, other) < 0;
}

function compareAges({ stamp, request }: TransactionInfo, other: TransactionInfo): number {
  const { node, boot, count } = other.request;
  return stamp - other.stamp || request.node - node || request.boot - boot || request.count - count;
}
