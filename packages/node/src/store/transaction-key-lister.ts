/**
 * Counts and lists a database's keys as a transaction or script sees them: the stored keys, changed by its own buffered
 * writes. The methods are generators, which yield after each small amount of work. Until one has ended, the clock must
 * stand still and no other command may write to the database.
 */
import { compareBytes } from '@torc/base/bytes';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '@torc/storage/key';
import {
  maxOvershootOf,
  type KeyVisitor,
  type NextScanPageStart,
  type KeyWalkOptions,
  MAX_DEAD_RECORDS_PER_PAGE,
} from './key-walk.ts';
import type { Keyspace } from './keyspace.ts';
import { type StoredKey, StoredKeyReader } from './stored-key-reader.ts';
import { KeyReadResultView } from './views.ts';

type Steps<Result = void> = Generator<void, Result, void>;

/** The number of records that are read with one seek, and the number of deleted keys that are skipped. */
const BATCH_RECORDS = 128;
const BATCH_SKIPPED = 512;

/** The number of keys that are looked up between two yields, and the number that are only compared with a range. */
const YIELD_EVERY = { lookups: 8, comparisons: 1024 };

export interface ListKeysOptions extends Omit<KeyWalkOptions, 'to'> {
  /** The last position to read. Default: the last of the ring. */
  readonly to?: number;
  /** Called for each expired key that is still stored, and that the transaction has not written. */
  readonly onExpired?: ((key: EngineKey) => void) | undefined;
}

interface ListingNode {
  readonly engine: Engine;
  wallMs(): number;
  keepsSiblings(db: number): boolean;
}

export class TransactionKeyLister {
  readonly #engine: Engine;
  readonly #keyspace: Keyspace;
  readonly #db: number;
  readonly #wallMs: number;
  readonly #keepsSiblings: boolean;
  readonly #view = new KeyReadResultView();

  constructor(node: ListingNode, keyspace: Keyspace, db: number) {
    this.#engine = node.engine;
    this.#keyspace = keyspace;
    this.#db = db;
    this.#wallMs = node.wallMs();
    this.#keepsSiblings = node.keepsSiblings(db);
  }

  /** Like `Engine.keyCount`, this counts an expired key until it is deleted. */
  *count(): Steps<number> {
    yield* this.#examineWrites();
    return Math.max(0, this.#engine.keyCount(this.#db) + (this.#keyspace.keyChanges?.countOf(this.#db) ?? 0));
  }

  /**
   * Like `count`, but lists the keys if the stored count is inexact. That is so after a large flush, and in a database
   * with siblings, where the count misses a live key whose newest version is a delete.
   */
  *countExactly(): Steps<number> {
    if (!this.#keepsSiblings && this.#engine.flushMarks.isKeyCountExact(this.#db)) return yield* this.count();
    let count = 0;
    yield* this.list({ from: 0, maxKeys: Infinity }, () => {
      count += 1;
      return false;
    });
    return count;
  }

  /**
   * Visits one page of live keys, like `walkKeys`. The stored keys decide where the page ends. The keys that the
   * transaction has added within that range come last, and are all visited. `visit` may delete its key.
   */
  *list(options: ListKeysOptions, visit: KeyVisitor): Steps<NextScanPageStart> {
    yield* this.#examineWrites();
    const end = yield* this.#listStored(options, visit);
    for (const [at, { key }] of (this.#keyspace.keyChanges?.added ?? []).entries()) {
      const isInPage = key.bucket === this.#db && isWithin(key, options, end);
      const type = isInPage ? this.#lookUp(key) : undefined;
      if (type !== undefined) visit(key, type);
      if ((at + 1) % (isInPage ? YIELD_EVERY.lookups : YIELD_EVERY.comparisons) === 0) yield;
    }
    return end;
  }

  *#examineWrites(): Steps {
    const { keyChanges } = this.#keyspace;
    for (let count = 1; keyChanges?.examineNext(this.#engine, this.#wallMs) === true; count += 1) {
      if (count % YIELD_EVERY.lookups === 0) yield;
    }
  }

  *#listStored(options: ListKeysOptions, visit: KeyVisitor): Steps<NextScanPageStart> {
    const { from, to = Infinity, afterKey, maxKeys, onExpired } = options;
    const start = new Uint8Array(KEY_PREFIX_BYTES + (afterKey?.length ?? 0));
    writeKeyPrefix(start, 0, this.#db, from);
    start.set(afterKey ?? [], KEY_PREFIX_BYTES);
    const stored = new StoredKeyReader(this.#engine, this.#db, start, afterKey !== undefined);
    const maxDead = Math.max(maxKeys, MAX_DEAD_RECORDS_PER_PAGE);
    let [live, dead, examined, last] = [0, 0, 0, from];
    for (let wanted = Math.min(maxKeys + 1, BATCH_RECORDS); ; wanted = BATCH_RECORDS) {
      for (const one of stored.next(wanted, Math.min(BATCH_SKIPPED, maxDead - dead), this.#wallMs)) {
        const { key } = one;
        if (key.position > to) return undefined;
        dead += one.skippedCount;
        if ((live >= maxKeys || dead >= maxDead) && key.position !== last) return { nextPosition: key.position };
        last = key.position;
        const type = this.#typeOf(one, onExpired);
        if (type === undefined) dead += 1;
        else live += 1;
        if (
          (type !== undefined && visit(key, type)) ||
          Math.max(live - maxKeys, dead - maxDead) >= maxOvershootOf(from, to)
        ) {
          return { place: { position: last, key: key.bytes.slice(key.start, key.end) } };
        }
        if ((examined += 1) % YIELD_EVERY.lookups === 0) yield;
      }
      if (stored.isAtEnd) return undefined;
      yield;
    }
  }

  /** Returns a stored key's type, or `undefined` if it has no value or is listed with the transaction's new keys. */
  #typeOf({ key, state, type }: StoredKey, onExpired: ListKeysOptions['onExpired']): ValueType | undefined {
    if (state === 'deleted') return undefined;
    const isWritten = this.#keyspace.keyChanges?.writes.has(key) === true;
    if (state === 'live') return isWritten ? this.#lookUp(key) : type;
    if (isWritten) return undefined;
    // The lookup also has an expired value deleted, so that it cannot return under a slower clock.
    const siblingType = this.#lookUp(key);
    if (siblingType === undefined) onExpired?.(key);
    return siblingType;
  }

  #lookUp({ bucket, bytes, start, end }: EngineKey): ValueType | undefined {
    return this.#keyspace.read(bucket, bytes, start, end, this.#view) ? visibleTypeOf(this.#view.type) : undefined;
  }
}

function isWithin(key: EngineKey, { from, to = Infinity, afterKey }: ListKeysOptions, end: NextScanPageStart): boolean {
  if (afterKey === undefined ? key.position < from : !isAfter(key, from, afterKey)) return false;
  if (end === undefined) return key.position <= to;
  return 'place' in end ? !isAfter(key, end.place.position, end.place.key) : key.position < end.nextPosition;
}

function isAfter(key: EngineKey, position: number, name: Uint8Array): boolean {
  return (key.position - position || compareBytes(key.bytes, key.start, key.end, name, 0, name.length)) > 0;
}
