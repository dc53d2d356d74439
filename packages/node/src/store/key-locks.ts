/** The open locks of a node (`key-lock.ts`), and the commands that wait to open one. */
import type { Clock } from '@torc/base/ports/clock';
import type { CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import { CommandQueue } from '../scheduling/command-queue.ts';
import type { CommandScheduler } from '../scheduling/command-scheduler.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { KeyLock, type KeyLockEndReason, type KeyLockOptions } from './key-lock.ts';
import type { RecordStore } from './record-store.ts';

/**
 * The limit for exclusive locks, and separately for the others, because each may keep a reply of the maximum size.
 * Published in `docs/reference/limits.md`.
 */
export const MAX_KEY_LOCKS = 4;

export type KeyLockKind = 'exclusive' | 'shared' | 'barrier';

interface KeyLocksDeps {
  readonly clock: Clock;
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
  readonly scheduler: CommandScheduler;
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
  readonly #queues: Readonly<Record<KeyLockKind, CommandQueue>> = {
    exclusive: new CommandQueue('new-lock', () => this.#hasVacancy('exclusive') || this.areAllBusy),
    shared: new CommandQueue('new-lock', () => this.#hasVacancy('shared')),
    barrier: new CommandQueue('new-lock', () => true),
  };
  #isStopped = false;
  #keepsOpen = false;
  readonly #onWrite = (key: EngineKey): void => {
    if (this.#keepsOpen) return;
    for (const lock of this.all) if (lock.covers(key)) lock.close('outdated');
  };

  constructor(deps: KeyLocksDeps) {
    this.#deps = deps;
  }

  /** Whether no exclusive lock can be opened, and it is useless to wait for that. */
  get areAllBusy(): boolean {
    return this.all.filter(({ isBusy }) => isBusy).length >= MAX_KEY_LOCKS;
  }

  /**
   * Returns the queue in which a command must wait before it opens a lock, if any. `arrival` is absent if the command
   * has never waited. With `isWaitCostly`, it need not let the waiters of earlier locks go first: a command across
   * slots would abort.
   */
  queueFor(kind: KeyLockKind, arrival: number = Infinity, isWaitCostly = false): CommandQueue | undefined {
    const queue = this.#queues[kind];
    const mustYield = isWaitCostly ? queue.hasOlderThan(arrival) : this.#deps.scheduler.mustDelayLock(arrival);
    return mustYield || !this.#hasVacancy(kind) ? queue : undefined;
  }

  open(place: KeyLockOptions): KeyLock {
    const { building, onAbandoned } = this;
    const { scheduler } = this.#deps;
    const onBusy = (): void => {
      lock.markBusy();
      scheduler.wake();
    };
    const mayBecomeBusy = place.scope !== undefined && place.isBarrier !== true;
    const busyTimer = mayBecomeBusy ? this.#deps.clock.setTimer(this.busyMs, onBusy) : undefined;
    const onClosed = (): void => {
      busyTimer?.cancel();
      this.#setAll(this.all.filter((other) => other !== lock));
      scheduler.wake();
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

  #hasVacancy(kind: KeyLockKind): boolean {
    if (kind === 'barrier') return true;
    const open = this.all.filter((lock) => lock.isExclusive === (kind === 'exclusive') && !lock.isBarrier);
    return open.length < MAX_KEY_LOCKS;
  }

  #setAll(all: readonly KeyLock[]): void {
    this.all = all;
    this.any = all.length > 0;
    this.#deps.recordStore.keyWrites.set('locks', this.any ? this.#onWrite : undefined);
  }
}
