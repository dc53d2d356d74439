/**
 * The clients that wait for keys of which this node is the leader (`docs/internals/blocking.md`). A waiter changes
 * nothing: it is only woken, and its client's node then runs the command again (a "take").
 *
 * 1. A key is examined after it has been written, and after its waiters have changed. That happens between commands, so
 *    the waiters never see the middle of a transaction or script.
 * 2. The oldest waiters are woken, one for each element. An element is reserved for its waiter for `RESERVED_MS`.
 * 3. A woken waiter keeps its place, but is not woken again until it is armed again.
 * 4. While there is no waiter, a write costs nothing.
 */
import { equalBytes } from '@torc/base/bytes';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { CollectionType } from '@torc/base/record/value-type';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import type { RecordStore } from '../store/record-store.ts';
import { KeyReadResultView } from '../store/views.ts';
import { FeedCondition } from './feed-condition.ts';

/** After this time, the element of a woken waiter that has not taken it is offered to the next waiter. */
const RESERVED_MS = 50;

/** A woken client of this node takes at once, so further wake-ups wait for the next event-loop turn. */
const MAX_WAKES_AT_ONCE = 256;

/** The condition for which a client waits. */
export interface WaitCondition {
  readonly keys: readonly EngineKey[];
  readonly type: CollectionType;
  /**
   * Whether the key with this index is ready. Without this function, a key is ready for as many waiters as it has
   * elements.
   */
  readonly isReady: ((index: number) => boolean) | undefined;
}

export class Waiter {
  readonly interest: WaitCondition;
  /** Orders the waiters of a key. Those with equal values stay in the order of their registration. */
  readonly since: number;
  readonly wake: () => void;
  /** @internal The queue of each key. Empty while the waiter is not registered. */
  queues: readonly Queue[] = [];
  /** @internal */
  isWoken = false;
  /** @internal */
  reservation: { readonly queue: Queue; readonly timer: Timer } | undefined;

  constructor(interest: WaitCondition, since: number, wake: () => void) {
    this.interest = interest;
    this.since = since;
    this.wake = wake;
  }
}

/** The waiters for one type at one key, oldest first. */
interface Queue {
  readonly key: EngineKey;
  readonly type: CollectionType;
  readonly waiters: Waiter[];
  /** The woken waiters for which an element is reserved, in the order of their waking. */
  readonly reserved: Waiter[];
}

export interface WaitersDeps {
  readonly clock: Clock;
  readonly engine: Pick<Engine, 'withLoaded'>;
  readonly recordStore: RecordStore;
}

export class Waiters {
  /** Whether `serve` has work to do. */
  isDue = false;
  readonly #deps: WaitersDeps;
  /** The queues by the hash of their key. */
  readonly #queues = new Map<number, Queue[]>();
  readonly #changed = new Set<Queue>();
  readonly #ofFeeds = new Map<Waiter, FeedCondition>();
  readonly #view = new KeyReadResultView();
  #wakesLeft = 0;
  /** Whether `serve` is running, or will run at the end of the turn. */
  #isBusy = false;
  readonly #onWrite = (key: EngineKey): void => {
    const queues = this.#queues.get(this.#deps.recordStore.hashOf(key));
    if (queues !== undefined) for (const queue of queues) this.#examineSoon(queue);
  };

  constructor(deps: WaitersDeps) {
    this.#deps = deps;
  }

  /** Registers a waiter, or lets a registered one be woken again. If a key is ready, it is woken after this call. */
  arm(waiter: Waiter): void {
    const { keys, type } = waiter.interest;
    if (waiter.queues.length === 0) {
      waiter.queues = keys.map((key) => this.#queueOf(key, type));
      for (const { waiters } of new Set(waiter.queues)) {
        waiters.splice(waiters.findLastIndex(({ since }) => since <= waiter.since) + 1, 0, waiter);
      }
      if (waiter.interest instanceof FeedCondition) this.#ofFeeds.set(waiter, waiter.interest);
    }
    waiter.isWoken = false;
    this.#release(waiter);
    for (const [index, queue] of waiter.queues.entries()) {
      if (this.#isReady(waiter, index) !== false) this.#examineSoon(queue);
    }
  }

  /** Does nothing if the waiter is not registered. */
  remove(waiter: Waiter): void {
    this.#release(waiter);
    for (const queue of new Set(waiter.queues)) {
      queue.waiters.splice(queue.waiters.indexOf(waiter), 1);
      if (queue.waiters.length === 0) this.#drop(queue);
    }
    waiter.queues = [];
    this.#ofFeeds.delete(waiter);
  }

  get anyForFeeds(): boolean {
    return this.#ofFeeds.size > 0;
  }

  /** Call when this node has changed a log of the database's feed. See `FeedCondition.note`. */
  noteFeed(db: number, entry?: Parameters<FeedCondition['note']>[0]): void {
    for (const [{ queues }, condition] of this.#ofFeeds)
      if (condition.db === db && condition.note(entry)) this.#examineSoon(queues[0] as Queue);
  }

  /** Call when any key of the database may have been deleted. */
  examineAll(db: number): void {
    for (const queues of this.#queues.values())
      for (const queue of queues) if (queue.key.bucket === db) this.#examineSoon(queue);
  }

  /**
   * Wakes the waiters whose keys are ready. It runs automatically after the current event. A caller that runs many
   * commands in one event may call it between two of them, so that the waiters are served before the next command.
   */
  serve(): void {
    if (this.#isBusy) return;
    this.#isBusy = true;
    this.isDue = false;
    this.#wakesLeft = MAX_WAKES_AT_ONCE;
    try {
      for (const queue of this.#changed) {
        this.#changed.delete(queue);
        if (queue.waiters[0]?.interest.isReady === undefined) this.#wakeOldest(queue);
        else this.#wakeAll(queue);
        if (this.#wakesLeft > 0) continue;
        this.#changed.add(queue);
        break;
      }
    } finally {
      this.#isBusy = this.#changed.size > 0;
      if (this.#isBusy) this.#deps.clock.onTurnEnd(this.#resume);
    }
  }

  readonly #resume = (): void => {
    this.#isBusy = false;
    this.serve();
  };

  #wakeOldest(queue: Queue): void {
    const { reserved, waiters } = queue;
    while (this.#wakesLeft > 0 && waiters.length > 0) {
      const elements = this.#elementsOf(queue);
      // Assume that the removed elements were taken by the waiters that were woken first.
      while (reserved.length > elements) this.#release(reserved[0] as Waiter);
      const waiter = reserved.length < elements ? waiters.find(({ isWoken }) => !isWoken) : undefined;
      if (waiter === undefined) return;
      this.#wake(waiter);
      if (waiter.isWoken && waiter.queues.length > 0) this.#reserve(waiter, queue);
    }
  }

  #wakeAll(queue: Queue): void {
    for (const waiter of queue.waiters.slice()) {
      if (this.#wakesLeft === 0) return;
      const isCandidate = !waiter.isWoken && waiter.queues.length > 0;
      // A key may occur twice in a command, with different conditions.
      if (isCandidate && waiter.queues.some((one, index) => one === queue && this.#isReady(waiter, index))) {
        this.#wake(waiter);
      }
    }
  }

  #wake(waiter: Waiter): void {
    this.#wakesLeft -= 1;
    waiter.isWoken = true;
    this.#ofFeeds.get(waiter)?.reset();
    waiter.wake();
  }

  #reserve(waiter: Waiter, queue: Queue): void {
    queue.reserved.push(waiter);
    waiter.reservation = { queue, timer: this.#deps.clock.setTimer(RESERVED_MS, () => this.#release(waiter)) };
  }

  #release(waiter: Waiter): void {
    if (waiter.reservation === undefined) return;
    const { queue, timer } = waiter.reservation;
    waiter.reservation = undefined;
    timer.cancel();
    queue.reserved.splice(queue.reserved.indexOf(waiter), 1);
    this.#examineSoon(queue);
  }

  /** Returns `undefined` for a waiter without a condition of its own. */
  #isReady({ interest: { isReady } }: Waiter, index: number): boolean | undefined {
    return isReady && this.#deps.engine.withLoaded(() => isReady(index));
  }

  /** The key has just been written or read, so its head is nearly always in memory. */
  #elementsOf({ key, type }: Queue): number {
    const { engine, recordStore } = this.#deps;
    const view = this.#view;
    try {
      return engine.withLoaded(() =>
        recordStore.read(key, view) && view.type === type ? recordStore.collection(key, view).tree(0).count : 0,
      );
    } catch (error) {
      if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
      // The waiters' takes report the error.
      return Infinity;
    }
  }

  #examineSoon(queue: Queue): void {
    this.#changed.add(queue);
    if (this.isDue || this.#isBusy) return;
    this.isDue = true;
    // A microtask precedes the end of the turn, so a take shares the log batch of the write that woke it.
    const served = Promise.resolve().then(() => this.serve());
    void runInBackground(this.#deps.clock, served);
  }

  #queueOf(key: EngineKey, type: CollectionType): Queue {
    const { recordStore } = this.#deps;
    const hash = recordStore.hashOf(key);
    const queues = this.#queues.get(hash) ?? [];
    let queue = queues.find((one) => one.type === type && isSameKey(one.key, key));
    if (queue === undefined) queues.push((queue = { key, type, waiters: [], reserved: [] }));
    this.#queues.set(hash, queues);
    recordStore.keyWrites.set('waiters', this.#onWrite);
    return queue;
  }

  #drop(queue: Queue): void {
    const { recordStore } = this.#deps;
    const hash = recordStore.hashOf(queue.key);
    const others = (this.#queues.get(hash) ?? []).filter((one) => one !== queue);
    if (others.length > 0) this.#queues.set(hash, others);
    else this.#queues.delete(hash);
    this.#changed.delete(queue);
    if (this.#queues.size === 0) recordStore.keyWrites.set('waiters', undefined);
  }
}

function isSameKey(a: EngineKey, b: EngineKey): boolean {
  return a.bucket === b.bucket && equalBytes(a.bytes, a.start, a.end, b.bytes, b.start, b.end);
}
