/**
 * A lock on keys, for a command, transaction or script that runs over many turns on a private write set.
 *
 * - A lock with a scope is exclusive. It covers all keys that its script may use, and all commands for them wait.
 * - A barrier is an exclusive lock that only makes commands wait, for a flush. No write ends it, and it has no limit.
 * - A lock with a source covers no local key. Its command crosses slots, and has locked its keys at their leaders.
 * - Any other lock covers the keys that its commands have accessed. Writes to these keys wait, and reads do not.
 *
 * 1. A lock's changes to keys are applied in one turn, or never. Pages of a new collection may be stored earlier,
 *    because no head refers to them yet.
 * 2. Any other write to a locked key ends the lock as `outdated`, so a lock that is still open has seen no stale value.
 *    Making commands wait only ensures progress. Hints, and a flush that has already begun, do not wait.
 * 3. Time stands still for a lock, and background expiry leaves the locked values that are live at that time.
 */
import type { CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import { type EngineKey, FIRST_RESERVED_BUCKET_NUMBER } from '@torc/storage/key';
import { CommandQueue } from '../scheduling/command-queue.ts';
import type { AwaitedLock } from '../scheduling/restart.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { KeyLockWriteSet, type UncommittedCollection } from './key-lock-write-set.ts';
import { Keyspace } from './keyspace.ts';
import type { RecordStore } from './record-store.ts';
import type { ScratchBuffer } from './scratch-buffer.ts';
import type { WriteSetSource } from './write-set-source.ts';

/**
 * Why a lock ended:
 * - `released`: its owner has finished.
 * - `outdated`: its keys may have changed, so its commands must run again.
 * - `killed`: a client sent SCRIPT KILL.
 * - `timed-out`: its script ran for too long.
 * - `stopped`: the node is stopping.
 */
export type KeyLockEndReason = 'released' | 'outdated' | 'killed' | 'timed-out' | 'stopped';

/** The keys that a script may use. */
export interface LockedKeySet {
  covers(bucket: number, position: number): boolean;
}

export interface KeyLockOptions {
  /** Absent on a standalone node. */
  readonly partition?: number | undefined;
  /** Makes the lock exclusive. */
  readonly scope?: LockedKeySet | undefined;
  /** Whether none of its commands writes. */
  readonly isReadOnly?: boolean;
  readonly isBarrier?: boolean;
  /** The records to read instead of this node's. The writes cannot be applied here. */
  readonly source?: WriteSetSource | undefined;
  /** Default: the lock gets memory of its own. */
  readonly scratch?: ScratchBuffer;
}

export interface KeyLockDeps {
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
  /** See `KeyLocks.building`. */
  readonly building: Set<number>;
  /** Called for each collection of which a command has stored pages, but will never store the head. */
  onAbandoned(db: number, identity: CollectionIdAndHashSeed): void;
  onClosed(): void;
}

/**
 * A leader deletes the expired keys that a lock has read, up to this many, before it replies. Background expiry deletes
 * the rest.
 */
const MAX_EXPIRED_KEYS = 4096;

export class KeyLock implements AwaitedLock {
  readonly partition: number | undefined;
  readonly scope: LockedKeySet | undefined;
  readonly isReadOnly: boolean;
  readonly isBarrier: boolean;
  /** The time by which the lock's commands decide expiry. */
  readonly wallMs: number;
  /** Reads the node's records, and buffers writes until `apply`. Use it only inside `run`. */
  readonly keyspace: Keyspace;
  readonly waiters: CommandQueue = new CommandQueue('key-lock', () => this.end !== undefined || this.isBusy);
  readonly successors: CommandQueue = new CommandQueue('new-lock', this.waiters.isOpen);
  readonly waited: Promise<void>;
  readonly ended: Promise<void>;
  /** Whether the lock is exclusive, and so old that commands no longer wait for it. */
  isBusy = false;
  /** Whether a write waits for this lock. Further long runs on its keys then wait too, or the write could starve. */
  isAwaited = false;
  end: KeyLockEndReason | undefined;
  /** Called once, when the lock ends. This may happen in the middle of another command's write. */
  onEnd: () => void = () => {};
  readonly #deps: KeyLockDeps;
  readonly #writes: KeyLockWriteSet;
  readonly #isLocal: boolean;
  readonly #lineageFloor: number;
  readonly #age: number;
  readonly #expired: EngineKey[] = [];
  /** The new collections of which some pages have been stored. */
  #built: readonly UncommittedCollection[] = [];
  /** The latest expiry among the hash fields that any command has found expired since the lock was opened. */
  #expiredFieldMs = 0;
  /** The earliest expiry of a hash field that the lock's commands have postponed or removed. */
  #prolongedFieldMs = Infinity;
  #wake: () => void = () => {};
  #resolveEnded: () => void = () => {};

  constructor(deps: KeyLockDeps, options: KeyLockOptions) {
    const { partition, scope, isReadOnly = false, isBarrier = false, source, scratch } = options;
    this.#deps = deps;
    this.partition = partition;
    this.scope = scope;
    this.isReadOnly = isReadOnly;
    this.isBarrier = isBarrier;
    this.#isLocal = source === undefined;
    this.#writes = new KeyLockWriteSet(deps.recordStore, source, scratch);
    this.keyspace = new Keyspace(this.#writes);
    this.wallMs = deps.expiryClock.wallMs();
    this.#lineageFloor = deps.recordStore.writer.lineageFloor;
    this.#age = deps.recordStore.running.sentStamp;
    this.waited = new Promise((resolve) => (this.#wake = resolve));
    this.ended = new Promise((resolve) => (this.#resolveEnded = resolve));
  }

  get writes(): Pick<KeyLockWriteSet, 'finalPages' | 'finalWrites' | 'keepPages' | 'dropKeptPages' | 'heldBytes'> {
    return this.#writes;
  }

  /** See `RunningCommand.expired`. */
  get expired(): readonly EngineKey[] {
    return this.#expired;
  }

  get isExclusive(): boolean {
    return this.scope !== undefined;
  }

  /** Whether the lock is open, and nothing that it may have read has been rolled back or found expired. */
  get isValid(): boolean {
    if (this.#writes.hasAccessedExpired) return false;
    if (this.#writes.hasAccessedExpiredField && this.#prolongedFieldMs <= this.#expiredFieldMs) return false;
    return this.end === undefined && this.#deps.recordStore.writer.lineageFloor === this.#lineageFloor;
  }

  /** Rarely, this is also true for another key with the same hash values. */
  covers(key: EngineKey): boolean {
    if (this.isBarrier || !this.#isLocal) return false;
    return this.isExclusive ? this.coversPosition(key.bucket, key.position) : this.#writes.hasAccessed(key);
  }

  /** Whether its commands may have used a key of the database. An exclusive lock does not know which keys they use. */
  mayCoverDatabase(db: number): boolean {
    return !this.isBarrier && (this.isExclusive || this.#writes.databases.has(db));
  }

  /** Only an exclusive lock covers whole positions. */
  coversPosition(bucket: number, position: number): boolean {
    return this.#isLocal && bucket < FIRST_RESERVED_BUCKET_NUMBER && this.scope?.covers(bucket, position) === true;
  }

  /** Locks a key before the first access to it. */
  include(key: EngineKey): void {
    this.#writes.access(key);
  }

  /** Called when a read has found a key expired. A lock for which it is still live could bring it back. */
  noteExpired(key: EngineKey, expiresAtMs: number): void {
    if (!this.isReadOnly && expiresAtMs > this.wallMs) this.#writes.noteExpired(key);
  }

  /**
   * Called when a read has found a hash field expired. A hash can lose fields all the time, so accessing it does not
   * suffice to invalidate the lock. The lock must also have prolonged a field that was due by then.
   */
  noteExpiredField(key: EngineKey, expiresAtMs: number): void {
    if (this.isReadOnly || expiresAtMs <= this.wallMs) return;
    this.#writes.noteExpiredField(key);
    this.#expiredFieldMs = Math.max(this.#expiredFieldMs, expiresAtMs);
  }

  /** Called when one of the lock's commands has postponed or removed the expiry of a hash field. */
  noteProlongedField(oldExpiresAtMs: number): void {
    this.#prolongedFieldMs = Math.min(this.#prolongedFieldMs, oldExpiresAtMs);
  }

  /** Runs one slice of work, which uses `keyspace`. If it throws, its writes are dropped. */
  run(work: () => void): void {
    const { expiryClock, recordStore } = this.#deps;
    const { running } = recordStore;
    const slice = (): boolean => this.keyspace.atomically(work);
    if (this.partition === undefined) return void expiryClock.frozenAt(this.wallMs, slice);
    running.begin(0, this.#age);
    try {
      expiryClock.frozenAt(this.wallMs, slice);
    } finally {
      running.end();
      for (const key of running.expired ?? []) if (this.#expired.length < MAX_EXPIRED_KEYS) this.#expired.push(key);
    }
  }

  /** Returns a function that drops the writes that are buffered from now on. */
  savepoint(): () => void {
    const { size } = this.#writes;
    return () => this.#writes.truncate(size);
  }

  /** The size of the buffered pages if `storePages` can store them, and otherwise 0. */
  get storableBytes(): number {
    return this.#isLocal ? this.#writes.storableBytes : 0;
  }

  /** Stores the buffered pages of new collections, which invalidates all savepoints. Throws a `Refusal`. */
  storePages(withHeads: boolean): void {
    this.#built = [...this.#writes.created];
    for (const { identity } of this.#built) this.#deps.building.add(identity.stamp);
    this.#deps.recordStore.prepare();
    this.#writes.storePages(withHeads);
  }

  /**
   * Ends the lock, and stores its writes as those of the current command. Returns `outdated`, and stores nothing, if
   * the lock is no longer valid. Throws a `Refusal` if the disk is full.
   */
  apply(): 'outdated' | 'unchanged' | 'written' {
    const { recordStore } = this.#deps;
    const { isValid } = this;
    // The collector checks the head before it frees anything, so it leaves a finished collection alone.
    this.close('released');
    if (!isValid) return 'outdated';
    for (const key of this.#expired) recordStore.running.foundExpired(key);
    if (this.#writes.size === 0) return 'unchanged';
    recordStore.prepare();
    this.#writes.store();
    return 'written';
  }

  markBusy(): void {
    this.isBusy = true;
    this.#wake();
  }

  close(end: KeyLockEndReason): void {
    if (this.end !== undefined) return;
    this.end = end;
    for (const { db, identity } of this.#built) {
      this.#deps.building.delete(identity.stamp);
      this.#deps.onAbandoned(db, identity);
    }
    this.#deps.onClosed();
    this.#wake();
    this.#resolveEnded();
    this.onEnd();
  }
}
