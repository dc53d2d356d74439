/**
 * Enforces the locks and intents of commands across slots (`docs/internals/transactions.md`) on this node's records.
 *
 * 1. A command is checked where the `RecordStore` reads a key or admits a write, so undeclared keys are covered too.
 * 2. A background writer asks `isLocked` or `isPrepared` before it writes.
 * 3. Every write to a locked key ends the lock. A write under an intent would be lost, and breaks an invariant.
 * 4. A new leader treats all keys of the partition as prepared, until it has loaded the stored intents.
 * 5. A command on all keys of a slot *drains* it: no lock is granted there until the intents are resolved.
 */
import { assert } from '@torc/base/assert';
import { latin1Text } from '@torc/base/bytes';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { LockTable, type SlotLock, type WaitOutcome, WaitQueue } from '@torc/cluster/transactions/lock-table';
import { databaseOfSlot, type SlotId, slotIdAt } from '@torc/cluster/transactions/messages';
import type { EngineKey } from '@torc/storage/key';
import { Restart } from '../scheduling/restart.ts';
import type { KeyWriteSignal } from './key-write-signal.ts';
import type { RunningCommand } from './running-command.ts';

/** Abandons a command that has met a lock or an intent. Background writers catch it, and skip the key. */
export class KeyConflict extends Restart {
  constructor(wait: () => Promise<WaitOutcome>) {
    super({ kind: 'transaction', wait });
  }
}

type RingPlace = Pick<EngineKey, 'bucket' | 'position'>;

/** A read has no timestamp until it has waited once, and counts as the youngest in a lock conflict. */
const YOUNGEST: number = Number.MAX_SAFE_INTEGER;

export function keyNameOf({ bytes, start, end }: Pick<EngineKey, 'bytes' | 'start' | 'end'>): string {
  return latin1Text(bytes, start, end);
}

export class SlotLocks {
  /** Whether any key may be locked. Otherwise no method needs to be called. */
  any = false;
  readonly table: LockTable;
  partitionOf: (place: RingPlace) => number | undefined = () => undefined;
  /** See `Partitions.slotAt`. */
  slotOf: (place: RingPlace) => SlotId = ({ bucket, position }) => slotIdAt(bucket, position);
  /** Implements `mergeHint` for a key with an intent. */
  mergeUnderIntent: (key: EngineKey, rank: number, merge: () => void) => boolean = () => false;
  readonly #unloaded = new Map<number, WaitQueue>();
  readonly #drains = new Map<SlotId, Promise<WaitOutcome>>();
  /** Like `#drains`, for all slots that a database has in a partition. */
  readonly #partitionDrains = new Map<string, Promise<WaitOutcome>>();
  readonly #running: RunningCommand;
  readonly #keyWrites: KeyWriteSignal;
  readonly #readsIgnoreIntents: boolean;
  #isExempt = false;

  constructor(running: RunningCommand, keyWrites: KeyWriteSignal, probe: TestInstrumentationProbe) {
    this.#running = running;
    this.#keyWrites = keyWrites;
    this.#readsIgnoreIntents = probe.planted('reads-ignore-intents');
    this.table = new LockTable(() => this.#update(), probe.planted('older-waits'));
  }

  /** The partitions whose intents have not been loaded in the current term. */
  get unloaded(): ReadonlyMap<number, WaitQueue> {
    return this.#unloaded;
  }

  setUnloaded(partition: number, isUnloaded: boolean): void {
    this.#unloaded.get(partition)?.update('ended');
    if (isUnloaded) this.#unloaded.set(partition, new WaitQueue());
    else this.#unloaded.delete(partition);
    this.#update();
  }

  lockOf(key: EngineKey): SlotLock | undefined {
    const slot = this.slotOf(key);
    return this.table.hasLocksIn(slot) ? this.table.holderOf(slot, keyNameOf(key)) : undefined;
  }

  /** Whether the key has, or may have, a lock or an intent. */
  isLocked(key: EngineKey): boolean {
    return this.any && !this.#isExempt && (this.#unloadedQueueOf(key) ?? this.lockOf(key)) !== undefined;
  }

  /** Whether the key has, or may have, an intent. */
  isPrepared(key: EngineKey): boolean {
    return this.any && !this.#isExempt && (this.#unloadedQueueOf(key) ?? this.lockOf(key)?.written) !== undefined;
  }

  /** Throws a `KeyConflict` if an intent writes the key. Reads of a local replica ignore intents. */
  requireReadable(key: EngineKey): void {
    const lock = this.#lockForCommand(key);
    if (lock?.written?.has(keyNameOf(key)) === true && !this.#readsIgnoreIntents) throw this.#conflict(lock.queue);
  }

  /** Ends the key's lock if the running command is older. Throws a `KeyConflict` if the command must wait. */
  requireWritable(key: EngineKey): void {
    const lock = this.#lockForCommand(key);
    if (lock === undefined || this.table.preempt(lock, lock.transaction.stamp < this.#commandStamp())) return;
    throw this.#conflict(lock.queue);
  }

  /** Throws a `KeyConflict` if an intent writes a key of an unsharded database, whose keys the command would list. */
  requireListable(db: number): void {
    if (!this.any || !this.#running.isActive) return;
    const place = { bucket: db, position: 0 };
    const isWritten = this.table.locksIn(this.slotOf(place)).some(({ written }) => (written?.size ?? 0) > 0);
    if (isWritten || this.#unloadedQueueOf(place) !== undefined) throw new KeyConflict(() => this.drain(place));
  }

  /**
   * Ends the locks in the slot of a long run, because each `prepare` would restart it. Returns a conflict if the run
   * must wait instead. It does not wait for an intent in doubt, whose keys it may never use.
   */
  claimSlot(place: RingPlace): KeyConflict | undefined {
    const stamp = this.#commandStamp();
    const locks = this.table.locksIn(this.slotOf(place));
    const older = locks.find(({ transaction, written }) => written === undefined && transaction.stamp < stamp);
    if (older !== undefined) return this.#conflict(older.queue);
    this.endLocks(place);
    if (this.#intentAt(place)?.isInDoubt !== false) return undefined;
    return new KeyConflict(() => this.drain(place).then(() => 'changed'));
  }

  /**
   * Ends the locks that a database has in the partition of `place`, before a flush. Throws a `KeyConflict`, which
   * drains those slots, if there is an intent.
   */
  requireFlushable(place: RingPlace): void {
    if (!this.any) return;
    const partition = this.partitionOf(place);
    const locks = (): SlotLock[] =>
      this.table.locksInPartition(partition ?? -1).filter((lock) => databaseOfSlot(lock.slot) === place.bucket);
    const intent = (): WaitQueue | undefined =>
      this.#unloadedQueueOf(place) ?? locks().find(({ written }) => written !== undefined)?.queue;
    for (const lock of locks()) if (lock.written === undefined) this.table.end(lock);
    if (intent() === undefined) return;
    const name = `${partition} ${place.bucket}`;
    const drained =
      this.#partitionDrains.get(name) ?? awaitIntents(intent).finally(() => this.#partitionDrains.delete(name));
    this.#partitionDrains.set(name, drained);
    throw new KeyConflict(() => drained);
  }

  /** Ends the locks in a slot that are not prepared. */
  endLocks(place: RingPlace): void {
    for (const lock of this.table.locksIn(this.slotOf(place))) if (lock.written === undefined) this.table.end(lock);
  }

  /** Whether a slot has, or may have, a lock or an intent. */
  isSlotLocked(place: RingPlace): boolean {
    return this.table.hasLocksIn(this.slotOf(place)) || this.#unloadedQueueOf(place) !== undefined;
  }

  /** Resolves to `changed` when the slot has no intent. It waits for no lock, so it cannot deadlock. */
  drain(place: RingPlace): Promise<WaitOutcome> {
    const slot = this.slotOf(place);
    const drained =
      this.#drains.get(slot) ?? awaitIntents(() => this.#intentAt(place)).finally(() => this.#drains.delete(slot));
    this.#drains.set(slot, drained);
    return drained;
  }

  /** Returns a promise while the slot is being drained. No lock may be granted until it resolves. */
  drainOf(slot: SlotId, partition: number): Promise<unknown> | undefined {
    if (this.#partitionDrains.size === 0) return this.#drains.get(slot);
    return this.#drains.get(slot) ?? this.#partitionDrains.get(`${partition} ${databaseOfSlot(slot)}`);
  }

  /** Runs `merge` for a hint with this rank, and returns true, unless the hint must wait for an intent. */
  mergeHint(key: EngineKey, rank: number, merge: () => void): boolean {
    if (this.isPrepared(key)) return this.mergeUnderIntent(key, rank, merge);
    merge();
    return true;
  }

  /** Runs `work` without lock checks, for writes that the keys' lock or intent permits. */
  asOwner<T>(work: () => T): T {
    const wasExempt = this.#isExempt;
    this.#isExempt = true;
    try {
      return work();
    } finally {
      this.#isExempt = wasExempt;
    }
  }

  /** Returns the queue of an intent that the slot has, or may have. */
  #intentAt(place: RingPlace): WaitQueue | undefined {
    const locks = this.table.locksIn(this.slotOf(place));
    return this.#unloadedQueueOf(place) ?? locks.find(({ written }) => written !== undefined)?.queue;
  }

  #lockForCommand(key: EngineKey): SlotLock | undefined {
    if (this.#isExempt || !this.#running.isActive) return undefined;
    const queue = this.#unloadedQueueOf(key);
    if (queue !== undefined) throw this.#conflict(queue);
    return this.lockOf(key);
  }

  #unloadedQueueOf(place: RingPlace): WaitQueue | undefined {
    return this.#unloaded.size === 0 ? undefined : this.#unloaded.get(this.partitionOf(place) ?? -1);
  }

  #commandStamp(): number {
    return this.#running.age || YOUNGEST;
  }

  #conflict(queue: WaitQueue): KeyConflict {
    const stamp = this.#commandStamp();
    return new KeyConflict(() => queue.wait(stamp));
  }

  #update(): void {
    const any = this.table.all.size > 0 || this.#unloaded.size > 0;
    if (any === this.any) return;
    this.any = any;
    this.#keyWrites.set('transactions', this.any ? this.#onWrite : undefined);
  }

  readonly #onWrite = (key: EngineKey): void => {
    const lock = this.#isExempt ? undefined : this.lockOf(key);
    if (lock === undefined) return;
    assert(lock.written === undefined, 'no key may be written while it has an intent');
    this.table.end(lock);
  };
}

/** Resolves when `next` finds no intent any more, or one that is in doubt. */
async function awaitIntents(next: () => WaitQueue | undefined): Promise<WaitOutcome> {
  for (let intent = next(); intent !== undefined; intent = next()) {
    if ((await intent.wait(0)) === 'in-doubt') return 'in-doubt';
  }
  return 'changed';
}
