/**
 * The interface through which commands read and write keys. Normally it operates on this node's own records. For a
 * command that runs without the partition's leader, it operates on records gathered from the replicas.
 *
 * All calls are synchronous, but the reply to the client must be delayed until a commit log batch has committed. After
 * a write, that is the batch currently being filled. After a read, it is the batch given in the result's
 * `pendingBatch`.
 */
import { assert } from '@torc/base/assert';
import type { VersionVector } from '@torc/base/record/version-vector';
import type { TorcRecord } from '@torc/base/record/record';
import { STRING } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import { EngineKey } from '@torc/storage/key';
import { MAX_KEYS_PER_PREFETCH } from '@torc/storage/memtable/memtable';
import type { BufferedKeyExistenceChanges } from './buffered-key-existence-changes.ts';
import type { RecordStore } from './record-store.ts';
import { ValueVersionToWrite, KeyReadResultView } from './views.ts';

/**
 * The results of `ConditionalWrite.decide`, the callback of a conditional write: leave the key unchanged
 * (`CONDITIONAL_WRITE_SKIP`), or write the new value (`CONDITIONAL_WRITE_APPLY`).
 */
export const CONDITIONAL_WRITE_SKIP = 0;
export const CONDITIONAL_WRITE_APPLY = 1;

/**
 * A conditional write. Its `decide` method inspects the key's current value, and either declines to write or puts the
 * new value in `next`. `decide` may be called more than once, so it must modify nothing except `next`. One instance is
 * reused for all requests of a session.
 */
export interface ConditionalWrite {
  decide(
    current: KeyReadResultView,
    next: ValueVersionToWrite,
  ): typeof CONDITIONAL_WRITE_SKIP | typeof CONDITIONAL_WRITE_APPLY;
}

type Reads = 'read' | 'stampOf' | 'record';
type Writes = 'prepare' | 'requireSizes' | 'write' | 'writeSeen' | 'lastStamp';

export interface RecordReadWriteAccess
  extends Pick<RecordStore, Reads | Writes>,
    Partial<Pick<RecordStore, 'fetch' | 'forget' | 'collection'>> {
  /** Whether these records may be out of date, so that a key that is absent here may have a value on other replicas. */
  readonly mayBeStale: boolean;
  /** The size of the buffered writes, including replaced ones, if they are destined for the commit log. */
  readonly bufferedBytes?: number;
  /** The same without the replaced writes. */
  readonly changedBytes?: number;
  /** Present if writes are buffered. See `WriteSet.size`. */
  readonly size?: number;
  setCopyBytes?(bytes: number): void;
  hasWrite?(key: EngineKey): boolean;
  dropReplacedWrites?(savepoint: number, keptBytes: number): number;
  writeSet(): WriteBufferingRecordAccess;
}

/** A view of the node's records that buffers writes. The writes can be rolled back until `apply` stores them. */
export interface WriteBufferingRecordAccess extends RecordReadWriteAccess {
  readonly size: number;
  readonly keyChanges?: BufferedKeyExistenceChanges;
  newCollection?(key: EngineKey, template: EmptyCollectionTemplate): Collection;
  limitAbsences?(): void;
  truncate(size: number): void;
  apply(): void;
}

interface Ranges {
  readonly bytes: Uint8Array;
  readonly starts: ArrayLike<number>;
  readonly ends: ArrayLike<number>;
}

export class Keyspace {
  /** The records that commands read and write. While `atomically` runs, this is an overlay that buffers the writes. */
  #records: RecordReadWriteAccess;
  #writeSet: WriteBufferingRecordAccess | undefined;
  readonly #key = new EngineKey();
  readonly #next = new ValueVersionToWrite();
  readonly #view = new KeyReadResultView();
  /**
   * The keys that `prefetch` has loaded and hashed. Commands access them in the same order, so a lookup only has to
   * compare with the next key in this list.
   */
  readonly #prefetched: EngineKey[] = [];
  #prefetchedCount = 0;
  #nextPrefetched = 0;

  constructor(records: RecordReadWriteAccess) {
    this.#records = records;
  }

  /**
   * Prefetches the keys that will be accessed next: the byte ranges at indexes `first`, `first + step`, and so on up to
   * `last`. Each key is hashed only once, and the CPU cache misses overlap. The bytes must not change until `forget` is
   * called.
   */
  prefetch(db: number, { bytes, starts, ends }: Ranges, first: number, last: number, step: number): void {
    let count = 0;
    for (let at = first; at <= last && count < MAX_KEYS_PER_PREFETCH; at += step, count += 1) {
      (this.#prefetched[count] ??= new EngineKey()).pointAt(db, bytes, starts[at] as number, ends[at] as number);
    }
    this.#prefetchedCount = count;
    this.#nextPrefetched = 0;
    this.#records.fetch?.(this.#prefetched, count);
  }

  /**
   * Whether reads may return stale values. This is the case if the command runs without the partition's leader, on data
   * gathered from the replicas and from hinted writes.
   */
  get mayBeStale(): boolean {
    return this.#records.mayBeStale;
  }

  /**
   * Discards the list of prefetched keys. The list refers to the caller's input buffer, which the
   * caller may reuse after this call.
   */
  clearPrefetched(): void {
    this.#prefetchedCount = 0;
    this.#records.forget?.();
  }

  /**
   * Returns the key's position on the hash ring. If the key was prefetched, the hash computed then is reused.
   */
  positionOf(db: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#aim(db, bytes, start, end).position;
  }

  #aim(db: number, bytes: Uint8Array, start: number, end: number): EngineKey {
    for (; this.#nextPrefetched < this.#prefetchedCount; this.#nextPrefetched += 1) {
      const key = this.#prefetched[this.#nextPrefetched] as EngineKey;
      if (key.bytes !== bytes || key.start > start) break;
      if (key.start === start && key.end === end && key.bucket === db) return key;
    }
    return this.#key.pointAt(db, bytes, start, end);
  }

  /**
   * Call before a command's writes. It performs any disk sync that they need in advance, so that the command does not
   * block between two of its keys.
   */
  prepare(): void {
    this.#records.prepare();
  }

  /** Reads the key's newest live value. `into` points into engine memory and is valid until the next call. */
  read(db: number, bytes: Uint8Array, start: number, end: number, into: KeyReadResultView): boolean {
    return this.#records.read(this.#aim(db, bytes, start, end), into);
  }

  /** Like `read`, for a caller that does not use the value's bytes. */
  readMetadata(db: number, bytes: Uint8Array, start: number, end: number, into: KeyReadResultView): boolean {
    return this.#readMetadata(this.#aim(db, bytes, start, end), into);
  }

  #readMetadata(key: EngineKey, into: KeyReadResultView): boolean {
    into.needsValue = false;
    try {
      return this.#records.read(key, into);
    } finally {
      into.needsValue = true;
    }
  }

  /**
   * Like `read`, and opens the value if it is a collection. The collection is valid until the command ends, and can be
   * changed inside `atomically`. Only a leader or a whole replica can do this.
   */
  openCollection(
    db: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    into: KeyReadResultView,
  ): Collection | undefined {
    const records = this.#records;
    const key = this.#aim(db, bytes, start, end);
    if (!records.read(key, into) || into.type === STRING) return undefined;
    assert(records.collection !== undefined, 'a command that reads collections must not be hintable');
    return records.collection(key, into);
  }

  /** Like `openCollection`, if the key's head has just been read into `view`. */
  openHead(db: number, bytes: Uint8Array, start: number, end: number, view: KeyReadResultView): Collection {
    const records = this.#records;
    assert(records.collection !== undefined, 'a command without a leader must get whole strings');
    return records.collection(this.#aim(db, bytes, start, end), view);
  }

  /** Returns an empty collection, whose first edit replaces the key's value. Call it inside `atomically`. */
  newCollection(
    db: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    template: EmptyCollectionTemplate,
  ): Collection {
    assert(this.#writeSet?.newCollection !== undefined, 'a collection can only be created in a write set');
    return this.#writeSet.newCollection(this.#aim(db, bytes, start, end), template);
  }

  /** Returns a version number that changes with every write of the key, or 0 if it has no value or tombstone. */
  stampOf(db: number, bytes: Uint8Array, start: number, end: number): number {
    return this.#records.stampOf(this.#aim(db, bytes, start, end));
  }

  /** Returns a copy of the key's siblings and version vector, from which a causal context can be built. */
  record(db: number, bytes: Uint8Array, start: number, end: number): TorcRecord | undefined {
    return this.#records.record(this.#aim(db, bytes, start, end));
  }

  /** The hybrid logical clock timestamp of the latest write. Valid only immediately after that write. */
  get lastStamp(): number {
    return this.#records.lastStamp;
  }

  /**
   * Writes a new version of the key. Without a causal `context` it replaces all current versions. Throws a `Refusal` if
   * the write is rejected.
   */
  write(
    db: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    next: ValueVersionToWrite,
    context?: VersionVector,
  ): void {
    const key = this.#aim(db, bytes, start, end);
    if (context === undefined) this.#records.write(key, next);
    else this.#records.writeSeen(key, next, context);
  }

  /**
   * Atomically reads the key into `seen`, lets `change` decide from that value whether to write, and performs the write
   * if so. Returns whether the key was written.
   */
  update(
    db: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    change: ConditionalWrite,
    seen: KeyReadResultView,
  ): boolean {
    const key = this.#aim(db, bytes, start, end);
    this.#records.read(key, seen);
    if (change.decide(seen, this.#next) === CONDITIONAL_WRITE_SKIP) return false;
    this.#records.write(key, this.#next);
    return true;
  }

  /** Throws a `Refusal` if the key or value would be too long. Commands call this before they build a value. */
  requireSizes(keyBytes: number, valueBytes: number, storedBytes = 0): void {
    this.#records.requireSizes(keyBytes, valueBytes, storedBytes);
  }

  /**
   * Runs `work` as a transaction. Its writes are buffered, then applied if `work` returns and discarded if it throws.
   * Returns whether `work` made any writes.
   *
   * A nested call acts as a savepoint. If it throws, only its own writes are discarded. If it returns, its writes stay
   * buffered until the outermost call ends.
   */
  atomically(work: () => void): boolean {
    const outer = this.#records;
    const outerSet = this.#writeSet;
    const writeSet = outer.writeSet();
    const savepoint = writeSet.size;
    this.#records = this.#writeSet = writeSet;
    try {
      work();
      const hasWrites = writeSet.size > savepoint;
      if (outerSet === undefined) writeSet.apply();
      return hasWrites;
    } catch (error) {
      writeSet.truncate(savepoint);
      throw error;
    } finally {
      this.#records = outer;
      this.#writeSet = outerSet;
    }
  }

  get isAtomic(): boolean {
    return this.#writeSet !== undefined;
  }

  /** How the buffered writes change the set of keys. Undefined outside `atomically`. */
  get keyChanges(): BufferedKeyExistenceChanges | undefined {
    return this.#writeSet?.keyChanges;
  }

  /** The size of the transaction's buffered writes, including those that later ones have replaced. */
  get pendingBytes(): number {
    return this.#records.bufferedBytes ?? 0;
  }

  /** Reports the size of a copy that a long run keeps between its slices, so that the memory budget counts it. */
  setCopyBytes(bytes: number): void {
    this.#records.setCopyBytes?.(bytes);
  }

  /** The size of the transaction's final changes, in which each key and page counts once. */
  get changedBytes(): number {
    return this.#records.changedBytes ?? 0;
  }

  /** Identifies the present state of the transaction's writes. */
  get savepoint(): number {
    return this.#records.size ?? 0;
  }

  /** See `WriteSet.dropReplacedWrites`. Call it between two commands of the script or transaction. */
  dropReplacedWrites(savepoint: number, keptBytes: number): number {
    return this.#records.dropReplacedWrites?.(savepoint, keptBytes) ?? 0;
  }

  /** Whether the transaction has written the key. */
  hasBufferedWrite(db: number, bytes: Uint8Array, start: number, end: number): boolean {
    return this.#records.hasWrite?.(this.#aim(db, bytes, start, end)) === true;
  }

  /**
   * Deletes all current versions of the key, and returns whether it had a live value. If it had none, no tombstone is
   * written, unless these records may be out of date (`mayBeStale`). `seen.pendingBatch` is set if the result depends
   * on a write that is not durable yet.
   */
  remove(db: number, bytes: Uint8Array, start: number, end: number, seen: KeyReadResultView = this.#view): boolean {
    const key = this.#aim(db, bytes, start, end);
    const isLive = this.#readMetadata(key, seen);
    if (isLive || this.#records.mayBeStale) this.#records.write(key, this.#next.deletion());
    return isLive;
  }

  /**
   * Writes a tombstone for a key that has no value (`absence.ts`), and returns true. A key that the transaction has
   * written needs none.
   */
  recordAbsence(db: number, bytes: Uint8Array, start: number, end: number): boolean {
    const [key, records] = [this.#aim(db, bytes, start, end), this.#records];
    if (records.hasWrite?.(key) === true) return false;
    records.write(key, this.#next.absence(records.stampOf(key)));
    return true;
  }

  /** Makes the transaction fail on a full disk if nearly all its writes turn out to be those of `recordAbsence`. */
  limitAbsences(): void {
    this.#writeSet?.limitAbsences?.();
  }
}
