/**
 * Holds on keys, for scripts that run over many event-loop turns. Such a script works on a private write set, while
 * other commands for its keys wait.
 *
 * 1. A hold's writes are applied in one turn, or never.
 * 2. Any other write to a held key ends the hold as `outdated`, so a hold that is still open has seen no stale value.
 *    Making commands wait only ensures progress. Hints, and a flush that has already begun, do not wait.
 * 3. Time stands still for a hold, and held keys do not expire.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Identity } from '@torc/collections/pages/page-store';
import { type EngineKey, FIRST_SYSTEM_BUCKET } from '@torc/storage/key';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { CommandHold } from './command-hold.ts';
import { Keyspace } from './keyspace.ts';
import type { RecordStore } from './record-store.ts';
import { ValueCopier } from './views.ts';
import { Scratch, WriteSet } from './write-set.ts';

/**
 * Why a hold ended:
 * - `released`: its owner has finished.
 * - `outdated`: its keys may have changed, so its script must run again.
 * - `killed`: a client sent SCRIPT KILL.
 * - `timed-out`: its script ran for too long.
 * - `stopped`: the node is stopping.
 */
export type HoldEnd = 'released' | 'outdated' | 'killed' | 'timed-out' | 'stopped';

/** The keys of one slot, or of one unsharded database, on a ring. */
export interface HoldScope {
  readonly partition: number;
  covers(bucket: number, position: number): boolean;
}

interface HoldParts {
  readonly clock: Clock;
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
}

export class KeyHolds {
  /** Whether any hold is open. Every command checks this. */
  any = false;
  /** Commands wait for a hold until it is this old, and are then rejected. */
  busyMs = 5000;
  /** The id stamps of the collections that long commands are building. They have pages, but no head yet. */
  readonly building: Set<number> = new Set();
  /**
   * The holds of commands that run in slices (`command-hold.ts`). `all`, `open` and `covering` concern only scripts.
   */
  commands: readonly CommandHold[] = [];
  /** Called for a collection that has pages, and that its command has stopped building. */
  onAbandoned: (db: number, identity: Identity) => void = () => {};
  readonly #parts: HoldParts;
  readonly #open = new Set<KeyHold>();
  #isStopped = false;
  readonly #onWrite = (key: EngineKey): void => {
    for (const hold of this.#open) if (hold.covers(key.bucket, key.position)) hold.close('outdated');
    for (const hold of this.commands) if (hold.covers(key)) hold.close('outdated');
  };

  constructor(parts: HoldParts) {
    this.#parts = parts;
  }

  get all(): readonly KeyHold[] {
    return [...this.#open];
  }

  /** Holds the keys in `scope`, or all keys of a standalone node. */
  open(scope: HoldScope | undefined): KeyHold {
    const hold: KeyHold = new KeyHold(this.#parts, scope, this.busyMs, () => {
      this.#open.delete(hold);
      this.#update();
    });
    this.#open.add(hold);
    this.#update();
    if (this.#isStopped) hold.close('stopped');
    return hold;
  }

  /** `partition` is undefined on a standalone node. */
  openForCommand(partition: number | undefined): CommandHold {
    const parts = { ...this.#parts, building: this.building, onAbandoned: this.onAbandoned };
    const hold: CommandHold = new CommandHold(parts, partition, () => {
      this.commands = this.commands.filter((other) => other !== hold);
      this.#update();
    });
    this.commands = [...this.commands, hold];
    this.#update();
    if (this.#isStopped) hold.close('stopped');
    return hold;
  }

  #update(): void {
    this.any = this.#open.size > 0 || this.commands.length > 0;
    this.#parts.recordStore.onWriteWhileHeld = this.any ? this.#onWrite : undefined;
  }

  /** Whether a script or a command may hold a key at this position, so that background work must leave it alone. */
  isHeld(bucket: number, position: number): boolean {
    if (!this.any) return false;
    return this.covering(bucket, position) !== undefined || this.commands.some((hold) => hold.coversPosition(position));
  }

  covering(bucket: number, position: number): KeyHold | undefined {
    for (const hold of this.#open) if (hold.covers(bucket, position)) return hold;
    return undefined;
  }

  /** Ends all holds, or those in one partition. Only scripts can be killed. Returns whether a script has ended. */
  closeAll(end: HoldEnd, partition?: number): boolean {
    const holds = this.all.filter(({ scope }) => partition === undefined || scope?.partition === partition);
    for (const hold of holds) hold.close(end);
    if (end === 'outdated' || end === 'stopped') {
      for (const hold of this.commands) if (partition === undefined || hold.partition === partition) hold.close(end);
    }
    return holds.length > 0;
  }

  /** Ends all present and future holds. */
  stop(): void {
    this.#isStopped = true;
    this.closeAll('stopped');
  }
}

export class KeyHold {
  readonly scope: HoldScope | undefined;
  /** Reads the node's records, and buffers writes until `apply`. Use it only inside `run`. */
  readonly keyspace: Keyspace;
  /** Resolves when waiting commands should try again, because the hold has ended or has become busy. */
  readonly waited: Promise<void>;
  /** Whether the hold is so old that commands no longer wait for it. */
  isBusy = false;
  end: HoldEnd | undefined;
  /** Called once, when the hold ends. This may happen in the middle of another command's write. */
  onEnd: () => void = () => {};
  readonly #parts: HoldParts;
  readonly #writes: HeldWrites;
  readonly #wallMs: number;
  readonly #lineageFloor: number;
  readonly #expired: EngineKey[] = [];
  readonly #busyTimer: Timer;
  readonly #onClosed: () => void;
  #wake: () => void = () => {};

  constructor(parts: HoldParts, scope: HoldScope | undefined, busyMs: number, onClosed: () => void) {
    this.#parts = parts;
    this.scope = scope;
    this.#onClosed = onClosed;
    this.#writes = new HeldWrites(parts.recordStore, new Scratch(), new ValueCopier());
    this.keyspace = new Keyspace(this.#writes);
    this.#wallMs = parts.expiryClock.wallMs();
    this.#lineageFloor = parts.recordStore.lineageFloor;
    this.waited = new Promise((resolve) => (this.#wake = resolve));
    this.#busyTimer = parts.clock.setTimer(busyMs, () => {
      this.isBusy = true;
      this.#wake();
    });
  }

  covers(bucket: number, position: number): boolean {
    return bucket < FIRST_SYSTEM_BUCKET && (this.scope?.covers(bucket, position) ?? true);
  }

  /** Runs one step of the script, which uses `keyspace`. */
  run<T>(work: () => T): T {
    const { expiryClock, recordStore } = this.#parts;
    const { running } = recordStore;
    running.begin(0);
    try {
      return expiryClock.frozenAt(this.#wallMs, work);
    } finally {
      running.end();
      if (this.scope !== undefined) for (const key of running.expired ?? []) this.#noteExpired(key);
    }
  }

  /** Returns a function that drops the writes that are buffered from now on. */
  savepoint(): () => void {
    const { size } = this.#writes;
    return () => this.#writes.truncate(size);
  }

  /**
   * Ends the hold, and stores its writes as those of the current command. Returns `outdated`, and stores nothing, if
   * the hold is no longer valid. Throws a `Refusal` if the disk is full.
   */
  apply(): 'outdated' | 'unchanged' | 'written' {
    const { recordStore } = this.#parts;
    // `lineageFloor` changes whenever writes are rolled back, and the script may have read those writes.
    const isValid = this.end === undefined && recordStore.lineageFloor === this.#lineageFloor;
    this.close('released');
    if (!isValid) return 'outdated';
    for (const key of this.#expired) recordStore.running.foundExpired(key);
    if (this.#writes.size === 0) return 'unchanged';
    recordStore.prepare();
    this.#writes.store();
    return 'written';
  }

  close(end: HoldEnd): void {
    if (this.end !== undefined) return;
    this.end = end;
    this.#busyTimer.cancel();
    this.#onClosed();
    this.#wake();
    this.onEnd();
  }

  #noteExpired(key: EngineKey): void {
    if (this.#expired.length < MAX_EXPIRED_KEYS) this.#expired.push(key);
  }
}

/**
 * A leader deletes the expired keys that a script has read, up to this many, before it replies. Background expiry
 * deletes the rest.
 */
const MAX_EXPIRED_KEYS = 4096;

/** A write set that outlasts the commands that use it. */
class HeldWrites extends WriteSet {
  protected override readonly copiesPages = true;

  /** Called at the end of each command. The writes stay buffered. */
  override apply(): void {}

  store(): void {
    super.apply();
  }
}
