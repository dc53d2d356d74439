/**
 * Holds on keys, for commands on large collections that run over many event-loop turns. Such a command works on a
 * private write set, and holds every key that it has read. Writes to these keys wait, and reads do not.
 *
 * 1. The command's changes to keys are applied in one turn, or never. Pages of a new collection may be stored earlier,
 *    because no head refers to them yet.
 * 2. A write that does not wait, such as a hint, ends the hold as `outdated`. An open hold has thus seen no stale
 *    value.
 * 3. Time stands still for a hold, and held keys do not expire.
 */
import type { Identity } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { Keyspace } from './keyspace.ts';
import type { RecordStore } from './record-store.ts';
import { type ReadView, ValueCopier } from './views.ts';
import { Scratch, WriteSet } from './write-set.ts';

export type CommandHoldEnd = 'released' | 'outdated' | 'stopped';

interface HoldParts {
  readonly expiryClock: ExpiryClock;
  readonly recordStore: RecordStore;
  /** See `KeyHolds.building`. */
  readonly building: Set<number>;
  /** Called for each collection of which a command has stored pages, but will never store the head. */
  onAbandoned(db: number, identity: Identity): void;
}

export class CommandHold {
  /** Undefined on a standalone node. */
  readonly partition: number | undefined;
  /** Reads the node's records, and buffers writes until `apply`. Use it only inside `run`. */
  readonly keyspace: Keyspace;
  readonly ended: Promise<void>;
  end: CommandHoldEnd | undefined;
  /**
   * Whether a write waits for this hold. Further long commands on its keys then wait too, or the write could starve.
   */
  isAwaited = false;
  readonly #parts: HoldParts;
  readonly #writes: CommandWrites;
  readonly #wallMs: number;
  readonly #lineageFloor: number;
  readonly #expired: EngineKey[] = [];
  readonly #onClosed: () => void;
  /** The new collections of which some pages have been stored. */
  #built: readonly Built[] = [];
  #wake: () => void = () => {};

  constructor(parts: HoldParts, partition: number | undefined, onClosed: () => void) {
    this.#parts = parts;
    this.partition = partition;
    this.#onClosed = onClosed;
    this.#writes = new CommandWrites(parts.recordStore);
    this.keyspace = new Keyspace(this.#writes);
    this.#wallMs = parts.expiryClock.wallMs();
    this.#lineageFloor = parts.recordStore.lineageFloor;
    this.ended = new Promise((resolve) => (this.#wake = resolve));
  }

  /** Whether the command has read this key. Rarely, it is true for another key with the same hash value. */
  covers(key: EngineKey): boolean {
    return this.#writes.hashes.has(this.#parts.recordStore.hashOf(key));
  }

  coversPosition(position: number): boolean {
    return this.#writes.positions.has(position);
  }

  /** Whether the hold is open, and nothing that it may have read has been rolled back. */
  get isValid(): boolean {
    return this.end === undefined && this.#parts.recordStore.lineageFloor === this.#lineageFloor;
  }

  /** Runs one slice of the command. */
  run<T>(work: () => T): T {
    const { expiryClock, recordStore } = this.#parts;
    const { running } = recordStore;
    if (this.partition === undefined) return expiryClock.frozenAt(this.#wallMs, work);
    running.begin(0);
    try {
      return expiryClock.frozenAt(this.#wallMs, work);
    } finally {
      running.end();
      for (const key of running.expired ?? []) this.#expired.push(key);
    }
  }

  /** The size of the buffered pages if `storePages` can store them, and otherwise 0. */
  get storableBytes(): number {
    return this.#writes.storableBytes;
  }

  /** Stores the buffered pages of the collections that the command is building. Throws a `Refusal`. */
  storePages(withHeads: boolean): void {
    this.#built = [...this.#writes.created];
    for (const { identity } of this.#built) this.#parts.building.add(identity.stamp);
    this.#parts.recordStore.prepare();
    this.#writes.storePages(withHeads);
  }

  /**
   * Ends the hold, and stores its writes as those of the current command. Returns `outdated`, and stores nothing, if
   * the hold is no longer valid. Throws a `Refusal` if the disk is full.
   */
  apply(): 'outdated' | 'unchanged' | 'written' {
    const { recordStore } = this.#parts;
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

  close(end: CommandHoldEnd): void {
    if (this.end !== undefined) return;
    this.end = end;
    for (const { db, identity } of this.#built) {
      this.#parts.building.delete(identity.stamp);
      this.#parts.onAbandoned(db, identity);
    }
    this.#onClosed();
    this.#wake();
  }
}

interface Built {
  readonly db: number;
  readonly identity: Identity;
}

/** A write set that outlasts the slices that use it, and remembers the keys that they read. */
class CommandWrites extends WriteSet {
  protected override readonly copiesPages = true;
  readonly hashes: Set<number> = new Set();
  readonly positions: Set<number> = new Set();
  readonly created: Built[] = [];
  readonly #store: RecordStore;

  constructor(store: RecordStore) {
    super(store, new Scratch(), new ValueCopier());
    this.#store = store;
  }

  override read(key: EngineKey, into: ReadView): boolean {
    this.hashes.add(this.#store.hashOf(key));
    this.positions.add(key.position);
    return super.read(key, into);
  }

  override newIdentity(db: number, position: number): Identity {
    const identity = super.newIdentity(db, position);
    this.created.push({ db, identity });
    return identity;
  }

  /** Only the pages of collections that had no pages before can be stored early. */
  get storableBytes(): number {
    return this.bytesIfOnlyPagesOf((id) => this.created.some(({ identity }) => identity.stamp === id.stamp));
  }

  /** Called at the end of each slice. The writes stay buffered. */
  override apply(): void {}

  store(): void {
    super.apply();
  }
}
