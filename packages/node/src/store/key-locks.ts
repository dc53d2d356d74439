/** The open locks of a node (`key-lock.ts`), and the commands that wait to open one. */
import type { Clock } from '@torc/base/ports/clock';
import type { CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import type { CommandWorkBudget } from '../time/command-work-budget.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { RateLimitedWakeQueue } from '../time/rate-limited-wake-queue.ts';
import { KeyLock, type KeyLockEndReason, type KeyLockOptions } from './key-lock.ts';
import type { RecordStore } from './record-store.ts';

/**
 * The limit for exclusive locks, and separately for the others, because each may keep a reply of the maximum size.
 * Published in `docs/reference/limits.md`.
 */
export const MAX_KEY_LOCKS = 4;

interface KeyLocksDeps {
  readonly clock: Clock;
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
  readonly workBudget: CommandWorkBudget;
}

export class KeyLocks {
  all: readonly KeyLock[] = [];
  /** Whether any lock is open. Every command checks this. */
  any = false;
  /** Commands wait for an exclusive lock until it is this old, and are then rejected. */
  busyMs = 5000;
  /** The id stamps of the collections that long commands are building. They have pages, but no head yet. */
  readonly building: Set<number> = new Set();
  /** Called for a collection that has pages, and that its command has stopped building. */
  onAbandoned: (db: number, identity: CollectionIdAndHashSeed) => void = () => {};
  readonly #deps: KeyLocksDeps;
  readonly #exclusiveQueue: RateLimitedWakeQueue;
  readonly #sharedQueue: RateLimitedWakeQueue;
  #isStopped = false;
  /** Whether a lock has ended in this turn. Its waiters then go before the next command of its client's pipeline. */
  #isWaking = false;
  /** The number of short commands whose wait has ended, and that have not run yet. */
  #resumingCount = 0;
  readonly #pendingRetries = new Set<Promise<void>>();
  #yieldingCount = 0;
  #keepsOpen = false;
  readonly #onWrite = (key: EngineKey): void => {
    if (this.#keepsOpen) return;
    for (const lock of this.all) if (lock.covers(key)) lock.close('outdated');
  };

  constructor(deps: KeyLocksDeps) {
    this.#deps = deps;
    const defer = (wake: () => void): void => void this.#yieldToLockWaiters().then(wake);
    this.#exclusiveQueue = new RateLimitedWakeQueue(defer, () =>
      this.areAllBusy ? MAX_KEY_LOCKS : this.#vacancies(true),
    );
    this.#sharedQueue = new RateLimitedWakeQueue(defer, () => this.#vacancies(false));
  }

  /** Whether no exclusive lock can be opened, and it is useless to wait for that. */
  get areAllBusy(): boolean {
    return this.all.filter(({ isBusy }) => isBusy).length >= MAX_KEY_LOCKS;
  }

  /** Whether waiting commands are about to resume. A lock that opened now could block them again. */
  get areWaitersResuming(): boolean {
    return (
      this.#isWaking || this.#yieldingCount > 0 || this.#deps.workBudget.hasWaiters || this.#pendingRetries.size > 0
    );
  }

  /**
   * Returns a promise if a new lock must wait. `hasWaited` keeps the place of a caller that has waited before. With
   * `isWaitCostly`, the caller need not let resuming commands go first: an embedded call would be overtaken by later
   * ones, and a command across slots would abort.
   */
  waitForVacancy(isExclusive: boolean, hasWaited: boolean, isWaitCostly = false): Promise<void> | undefined {
    // If another lock has ended during the caller's wait, that lock's waiters go first.
    if (hasWaited && !isWaitCostly && (this.#isWaking || this.#resumingCount > 0)) return this.yieldToShortCommands();
    const queue = isExclusive ? this.#exclusiveQueue : this.#sharedQueue;
    const mayOvertake = queue.length > 0 || (isWaitCostly ? this.#isWaking : this.areWaitersResuming);
    return this.#vacancies(isExclusive) > 0 && (hasWaited || !mayOvertake) ? undefined : queue.wait(hasWaited);
  }

  /** Resolves when a command that needs no lock of its own may continue after a wait. */
  async resumeShortCommand(): Promise<void> {
    this.#resumingCount += 1;
    await this.#deps.workBudget.nextTurn();
    this.#deps.clock.onTurnEnd(() => (this.#resumingCount -= 1));
  }

  /**
   * Resolves when the short commands that waited for an earlier lock have had their turn. Consecutive locks would
   * otherwise starve them.
   */
  async yieldToShortCommands(): Promise<void> {
    this.#yieldingCount += 1;
    // The short commands join the work budget's queue during this turn.
    await this.#turnEnd();
    await this.#deps.workBudget.nextTurn();
    // Some of them may have been woken together with this call, and have yet to run.
    await this.#turnEnd();
    await Promise.all(this.#pendingRetries);
    this.#yieldingCount -= 1;
  }

  /** A run that waits for a vacancy is newer than the long runs that wait for a lock, so it yields one turn later. */
  async #yieldToLockWaiters(): Promise<void> {
    await this.#turnEnd();
    await this.yieldToShortCommands();
  }

  #turnEnd(): Promise<void> {
    return new Promise((resolve) => this.#deps.clock.onTurnEnd(resolve));
  }

  /** Delays new locks until `retry` resolves. Call when a write is returned to its sender after waiting too long. */
  yieldToRetry(retry: Promise<void>): void {
    this.#pendingRetries.add(retry);
    void retry.then(() => this.#pendingRetries.delete(retry));
  }

  open(place: KeyLockOptions): KeyLock {
    const { building, onAbandoned } = this;
    const queue = place.scope === undefined ? this.#sharedQueue : this.#exclusiveQueue;
    const onBusy = (): void => {
      lock.markBusy();
      queue.schedule();
    };
    const mayBecomeBusy = place.scope !== undefined && place.isBarrier !== true;
    const busyTimer = mayBecomeBusy ? this.#deps.clock.setTimer(this.busyMs, onBusy) : undefined;
    const onClosed = (): void => {
      busyTimer?.cancel();
      this.#isWaking = true;
      this.#deps.clock.onTurnEnd(() => (this.#isWaking = false));
      this.#setAll(this.all.filter((other) => other !== lock));
      queue.schedule();
    };
    const lock: KeyLock = new KeyLock({ ...this.#deps, building, onAbandoned, onClosed }, place);
    this.#setAll([...this.all, lock]);
    if (this.#isStopped) lock.close('stopped');
    return lock;
  }

  /** Makes all commands for these databases wait until the lock is closed. */
  openBarrier(partition: number | undefined, databases: readonly number[]): KeyLock {
    return this.open({ partition, scope: { covers: (db) => databases.includes(db) }, isBarrier: true });
  }

  barrierOf(db: number): KeyLock | undefined {
    return this.all.find((lock) => lock.isBarrier && lock.coversPosition(db, 0));
  }

  /** Returns a barrier in the partition, or any barrier on a standalone node. */
  barrierIn(partition: number): KeyLock | undefined {
    return this.all.find((lock) => lock.isBarrier && (lock.partition === undefined || lock.partition === partition));
  }

  /** Returns the locks that a write to this key would end. */
  on(key: EngineKey): KeyLock[] {
    return this.all.filter((lock) => lock.covers(key));
  }

  /** Runs `work`, whose writes end no lock. They must change nothing that a lock can see. */
  keepOpen(work: () => void): void {
    this.#keepsOpen = true;
    try {
      work();
    } finally {
      this.#keepsOpen = false;
    }
  }

  exclusiveAt(bucket: number, position: number): KeyLock | undefined {
    return this.all.find((lock) => lock.coversPosition(bucket, position));
  }

  /** Ends all locks, or those in one partition. */
  closeAll(end: KeyLockEndReason, partition?: number): void {
    for (const lock of this.all) if (partition === undefined || lock.partition === partition) lock.close(end);
  }

  /** Ends the locks of scripts, and returns whether there were any. */
  killScripts(): boolean {
    const keyLocks = this.all.filter(({ isBarrier, isExclusive }) => isExclusive && !isBarrier);
    for (const lock of keyLocks) lock.close('killed');
    return keyLocks.length > 0;
  }

  /** Ends all present and future locks. */
  stop(): void {
    this.#isStopped = true;
    this.closeAll('stopped');
  }

  #vacancies(isExclusive: boolean): number {
    const open = this.all.filter((lock) => lock.isExclusive === isExclusive && !lock.isBarrier);
    return Math.max(0, MAX_KEY_LOCKS - open.length);
  }

  #setAll(all: readonly KeyLock[]): void {
    this.all = all;
    this.any = all.length > 0;
    this.#deps.recordStore.keyWrites.set('locks', this.any ? this.#onWrite : undefined);
  }
}
