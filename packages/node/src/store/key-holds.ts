/** The open locks of a node (`key-hold.ts`), and the commands that wait to open one. */
import type { Clock } from '@torc/base/ports/clock';
import type { CollectionIdentity } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { TurnQueue } from '../time/turn-queue.ts';
import { KeyHold, type HoldEndReason, type HoldOptions } from './key-hold.ts';
import type { RecordStore } from './record-store.ts';

/**
 * The limit for exclusive locks, and separately for the others, because each may keep a reply of the maximum size.
 * Published in `docs/reference/limits.md`.
 */
export const MAX_HOLDS = 4;

interface KeyHoldsParts {
  readonly clock: Clock;
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
}

export class KeyHolds {
  all: readonly KeyHold[] = [];
  /** Whether any lock is open. Every command checks this. */
  any = false;
  /** Commands wait for an exclusive lock until it is this old, and are then rejected. */
  busyMs = 5000;
  /** The id stamps of the collections that long commands are building. They have pages, but no head yet. */
  readonly building: Set<number> = new Set();
  /** Called for a collection that has pages, and that its command has stopped building. */
  onAbandoned: (db: number, identity: CollectionIdentity) => void = () => {};
  readonly #parts: KeyHoldsParts;
  readonly #exclusiveQueue: TurnQueue;
  readonly #sharedQueue: TurnQueue;
  #isStopped = false;
  /** Whether a lock has ended in this turn. Its waiters then go before the next command of its client's pipeline. */
  #isWaking = false;
  #keepsOpen = false;
  readonly #onWrite = (key: EngineKey): void => {
    if (this.#keepsOpen) return;
    for (const hold of this.all) if (hold.covers(key)) hold.close('outdated');
  };

  constructor(parts: KeyHoldsParts) {
    this.#parts = parts;
    this.#exclusiveQueue = new TurnQueue(parts.clock, () => (this.areAllBusy ? MAX_HOLDS : this.#vacancies(true)));
    this.#sharedQueue = new TurnQueue(parts.clock, () => this.#vacancies(false));
  }

  /** Whether no exclusive lock can be opened, and it is useless to wait for that. */
  get areAllBusy(): boolean {
    return this.all.filter(({ isBusy }) => isBusy).length >= MAX_HOLDS;
  }

  /** Returns a promise if a new lock must wait. `hasWaited` keeps the place of a caller that has waited before. */
  waitForVacancy(isExclusive: boolean, hasWaited: boolean): Promise<void> | undefined {
    const queue = isExclusive ? this.#exclusiveQueue : this.#sharedQueue;
    const mayOpen = this.#vacancies(isExclusive) > 0 && (hasWaited || (queue.length === 0 && !this.#isWaking));
    return mayOpen ? undefined : queue.wait(hasWaited);
  }

  open(place: HoldOptions): KeyHold {
    const { building, onAbandoned } = this;
    const queue = place.scope === undefined ? this.#sharedQueue : this.#exclusiveQueue;
    const onBusy = (): void => {
      hold.markBusy();
      queue.schedule();
    };
    const mayBecomeBusy = place.scope !== undefined && place.isBarrier !== true;
    const busyTimer = mayBecomeBusy ? this.#parts.clock.setTimer(this.busyMs, onBusy) : undefined;
    const onClosed = (): void => {
      busyTimer?.cancel();
      this.#isWaking = true;
      this.#parts.clock.onTurnEnd(() => (this.#isWaking = false));
      this.#setAll(this.all.filter((other) => other !== hold));
      queue.schedule();
    };
    const hold: KeyHold = new KeyHold({ ...this.#parts, building, onAbandoned, onClosed }, place);
    this.#setAll([...this.all, hold]);
    if (this.#isStopped) hold.close('stopped');
    return hold;
  }

  /** Makes all commands for these databases wait until the lock is closed. */
  openBarrier(partition: number | undefined, databases: readonly number[]): KeyHold {
    return this.open({ partition, scope: { covers: (db) => databases.includes(db) }, isBarrier: true });
  }

  barrierOf(db: number): KeyHold | undefined {
    return this.all.find((hold) => hold.isBarrier && hold.coversPosition(db, 0));
  }

  /** Returns a barrier in the partition, or any barrier on a standalone node. */
  barrierIn(partition: number): KeyHold | undefined {
    return this.all.find((hold) => hold.isBarrier && (hold.partition === undefined || hold.partition === partition));
  }

  /** Returns the locks that a write to this key would end. */
  on(key: EngineKey): KeyHold[] {
    return this.all.filter((hold) => hold.covers(key));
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

  exclusiveAt(bucket: number, position: number): KeyHold | undefined {
    return this.all.find((hold) => hold.coversPosition(bucket, position));
  }

  /** Ends all locks, or those in one partition. */
  closeAll(end: HoldEndReason, partition?: number): void {
    for (const hold of this.all) if (partition === undefined || hold.partition === partition) hold.close(end);
  }

  /** Ends the locks of scripts, and returns whether there were any. */
  killScripts(): boolean {
    const holds = this.all.filter(({ isBarrier, isExclusive }) => isExclusive && !isBarrier);
    for (const hold of holds) hold.close('killed');
    return holds.length > 0;
  }

  /** Ends all present and future locks. */
  stop(): void {
    this.#isStopped = true;
    this.closeAll('stopped');
  }

  #vacancies(isExclusive: boolean): number {
    const open = this.all.filter((hold) => hold.isExclusive === isExclusive && !hold.isBarrier);
    return Math.max(0, MAX_HOLDS - open.length);
  }

  #setAll(all: readonly KeyHold[]): void {
    this.all = all;
    this.any = all.length > 0;
    this.#parts.recordStore.onWriteWhileHeld = this.any ? this.#onWrite : undefined;
  }
}
