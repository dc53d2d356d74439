/**
 * The records that a transaction has locked, as the source of its command's write set. An access to any other key or
 * page notes it, and abandons the command with `RECORDS_MISSING`. The caller then calls `fetch`, and runs it again.
 */
import { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import {
  type AcquiredKey,
  databaseOfSlot,
  type PageAddress,
  type SlotId,
  type Wanted,
} from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import { Restart } from '../scheduling/restart.ts';
import type { NodeParts } from '../node-parts.ts';
import { MAX_VALUE_BYTES } from '../limits.ts';
import type { Partitions } from '../replication/partitions.ts';
import { KeyLock } from '../store/key-lock.ts';
import { keyNameOf } from '../store/slot-locks.ts';
import type { KeyReadResultView, ValueVersionToWrite } from '../store/views.ts';
import type { WriteSetTotals } from '../store/write-admission.ts';
import type { WriteSetSource } from '../store/write-set-source.ts';
import { MAX_UNREQUESTED_BYTES } from './grant.ts';
import { limitExceeded, MAX_SLOT_BYTES, MAX_TRANSACTION_BYTES, MAX_TRANSACTION_KEYS } from './limits.ts';

/** One shared instance, because most commands across slots miss a record, and a stack trace is costly. */
const RECORDS_MISSING: Restart = new Restart({ kind: 'records' });

/**
 * At a collection's 1st, 2nd, 4th … missing page, all its pages are fetched if they take less than this for each miss
 * so far. A fixed number of misses would not do: one ZADD to ten million members looks up 13 pages.
 */
const BYTES_PER_MISS: number = 64 * 1024;

/** A read of more pages of a string fetches all of them at once. */
const MAX_SINGLE_PAGES = 8;

/** The approximate size of a record's metadata. */
const RECORD_BYTES = 64;

interface Missing {
  readonly keys: Set<string>;
  /** A key whose omitted value is needed. */
  omittedKey?: string;
  page?: PageAddress;
  /** Set if all pages with the id of `page` are needed. */
  collectionBytes?: number;
}

export interface AcquiredRecordsDeps {
  readonly node: NodeParts;
  /** The layouts at the start of the transaction. A leader with another layout ends it. */
  readonly partitions: Partitions;
  /** Sets the memory that the transaction needs. Throws `TRANSACTION_ABORTED` if it must wait for that. */
  reserve(bytes: number): void;
  /** Called before keys are locked. Throws `TRANSACTION_ABORTED` if the command must wait for its turn on one. */
  admitKeys(slot: SlotId, names: readonly string[]): void;
}

export class AcquiredRecords implements WriteSetSource {
  /** The database of the primary slot. */
  readonly db: number;
  readonly transaction: Transaction;
  /** The size of the acquired keys, values and pages. */
  sizeBytes = 0;
  /** Whether the command adds data, so that a full database rejects it. */
  needsRoom = false;
  readonly admission: WriteSetSource['admission'] = {
    admit: (key, next, pending) => this.#admit(key, next, pending),
    measure: (key, valueBytes, pending) => this.#measure(key, valueBytes, pending),
  };
  readonly pages: WriteSetSource['pages'] = {
    read: (db, id, number) => this.#readPage(db, id, number),
    sizeOf: (_db, _id, _number, estimateBytes) => estimateBytes,
    missedPages: (db, id, numbers, totalBytes = 0) => this.#noteMissedPages(db, id, numbers.length, totalBytes),
  };
  readonly running: WriteSetSource['running'] = { requireRoom: (bytes) => this.#requireRoom(bytes) };
  readonly #deps: AcquiredRecordsDeps;
  readonly #node: NodeParts;
  readonly #isForScript: boolean;
  /** The acquired keys, by `qualifiedName`. */
  readonly #keys = new Map<string, AcquiredKey>();
  readonly #pages = new Map<string, ByteRange | undefined>();
  readonly #missesByCollection = new Map<number, number>();
  /** The keys that the command has written in any of its runs, by `qualifiedName`. */
  readonly #written = new Set<string>();
  #missing = new Map<SlotId, Missing>();
  #missingKeyCount = 0;

  constructor(deps: AcquiredRecordsDeps, transaction: Transaction, isForScript: boolean) {
    this.#deps = deps;
    this.#node = deps.node;
    this.transaction = transaction;
    this.db = databaseOfSlot(transaction.info.primary);
    this.#isForScript = isForScript;
    // The primary is locked even if the command has no key there, because its token shows that the term has lasted.
    this.#missingIn(transaction.info.primary);
  }

  slotAt(db: number, position: number): SlotId {
    return this.#deps.partitions.slotAt(db, position);
  }

  /** Returns a private write set and a frozen clock, for a run that ends within the current turn. */
  openForOneTurn(partition: number): KeyLock {
    const { clock, keyLocks, recordStore } = this.#node;
    const deps = { expiryClock: clock, recordStore, building: keyLocks.building, onAbandoned() {}, onClosed() {} };
    return new KeyLock(deps, { partition, source: this, scratch: recordStore.scratch });
  }

  /** Returns whether the key has been acquired. If not, the next `fetch` acquires it. */
  request(key: EngineKey): boolean {
    const name = keyNameOf(key);
    if (this.#keys.has(qualifiedName(key.bucket, name))) return true;
    this.#node.recordStore.requireSizes(name.length, 0);
    const { keys } = this.#missingIn(this.slotAt(key.bucket, key.position));
    if (keys.has(name)) return false;
    if (this.#keys.size + this.#missingKeyCount >= MAX_TRANSACTION_KEYS) {
      throw limitExceeded(this.#node.advice, this.db, `use at most ${MAX_TRANSACTION_KEYS} keys`);
    }
    keys.add(name);
    this.#missingKeyCount += 1;
    return false;
  }

  /** Throws `RECORDS_MISSING` if `request` has returned false since the last `fetch`. */
  requireRequested(): void {
    if (this.#missing.size > 0) throw RECORDS_MISSING;
  }

  /** Acquires the missing keys and pages in one round. Throws `TRANSACTION_ABORTED` or a `Refusal`. */
  async fetch(): Promise<void> {
    // Values that the command may not need get at most half of what the limit leaves.
    const valueBytes = Math.floor((MAX_TRANSACTION_BYTES - this.sizeBytes) / 2 / this.#missing.size);
    const isForScript = this.#isForScript;
    const wanted = [...this.#missing].map(([slot, missing]) => {
      const { keys, page, omittedKey } = missing;
      const needsValue = omittedKey !== undefined;
      const collectionBytes = page === undefined ? 0 : (missing.collectionBytes ?? this.#countMiss(page.collection));
      const names = needsValue ? [omittedKey, ...keys] : [...keys];
      return [slot, { keys: names, needsValue, valueBytes, isForScript, page, collectionBytes }] as const;
    });
    this.#missing = new Map();
    this.#missingKeyCount = 0;
    for (const [slot, { keys }] of wanted) this.#deps.admitKeys(slot, keys);
    this.#deps.reserve(wanted.reduce((sum, [, one]) => sum + maxResponseBytes(one), this.sizeBytes));
    for (const [at, { keys, pages }] of (await this.transaction.acquire(new Map(wanted))).entries()) {
      const db = databaseOfSlot(wanted[at]?.[0] as SlotId);
      for (const acquired of keys) {
        this.#keys.set(qualifiedName(db, acquired.key), acquired);
        this.sizeBytes += acquired.key.length + (acquired.value?.bytes.length ?? 0);
      }
      for (const { collection, number, content } of pages) {
        this.#pages.set(pageName(db, collection, number), content && ByteRange.of(content));
        this.sizeBytes += content?.length ?? 0;
      }
    }
    this.#deps.reserve(this.sizeBytes);
    if (this.sizeBytes > MAX_TRANSACTION_BYTES)
      throw limitExceeded(this.#node.advice, this.db, `read at most ${MAX_TRANSACTION_BYTES} bytes`);
  }

  /** Whether the command may have written the key. */
  mayHaveWritten(db: number, name: string): boolean {
    return this.#written.has(qualifiedName(db, name));
  }

  /** The keys of a database that the command may have written, and that had no value before. */
  *possiblyCreatedKeys(db: number): Generator<Uint8Array> {
    for (const name of this.#written) {
      const { key, value } = this.#keys.get(name) as AcquiredKey;
      if (name !== qualifiedName(db, key)) continue;
      if (value === undefined || this.#node.recordStore.hasExpired(value.expiresAtMs)) yield latin1Bytes(key);
    }
  }

  read(key: EngineKey, into: KeyReadResultView): boolean {
    const { recordStore } = this.#node;
    const { key: name, value, isOmitted } = this.#find(key);
    if (value === undefined) return into.show(undefined);
    if (recordStore.hasExpired(value.expiresAtMs)) {
      recordStore.running.foundExpired(key);
      return into.show(undefined);
    }
    if (!isOmitted || !into.needsValue) return into.show({ ...value, value: value.bytes });
    this.#missingIn(this.slotAt(key.bucket, key.position)).omittedKey = name;
    throw RECORDS_MISSING;
  }

  stampOf(key: EngineKey): number {
    return this.#find(key).stamp;
  }

  /** Version vectors stay with the keys' leaders. The commands that show them cannot cross slots. */
  record(): undefined {
    return undefined;
  }

  #find(key: EngineKey): AcquiredKey {
    const acquired = this.#keys.get(qualifiedName(key.bucket, keyNameOf(key)));
    if (acquired !== undefined) return acquired;
    this.request(key);
    throw RECORDS_MISSING;
  }

  #readPage(db: number, collection: CollectionId, number: number): ByteRange | undefined {
    const name = pageName(db, collection, number);
    this.#node.recordStore.pages.lookups += 1;
    if (this.#pages.has(name)) return this.#pages.get(name);
    this.#missingIn(this.slotAt(db, collection.position)).page = { collection, number };
    throw RECORDS_MISSING;
  }

  #noteMissedPages(db: number, { position }: CollectionId, count: number, totalBytes: number): void {
    const missing = this.#missing.get(this.slotAt(db, position));
    // The reply also has each page's address, so allow for twice the size of the pages.
    if (missing !== undefined && count > MAX_SINGLE_PAGES)
      missing.collectionBytes = Math.min(2 * totalBytes, MAX_SLOT_BYTES);
  }

  #admit(
    key: EngineKey,
    { valueStart, valueEnd, storedBytes }: ValueVersionToWrite,
    pending: WriteSetTotals,
  ): WriteSetTotals {
    this.#node.recordStore.requireSizes(key.end - key.start, valueEnd - valueStart, storedBytes);
    return this.#measure(key, valueEnd - valueStart, pending);
  }

  #measure(key: EngineKey, valueBytes: number, pending: WriteSetTotals): WriteSetTotals {
    this.#written.add(qualifiedName(key.bucket, this.#find(key).key));
    const logBytes = pending.logBytes + RECORD_BYTES + key.end - key.start + valueBytes;
    this.#requireRoom(logBytes);
    return { logBytes, highest: 0 };
  }

  #requireRoom(bytes: number): void {
    if (bytes > MAX_TRANSACTION_BYTES)
      throw limitExceeded(this.#node.advice, this.db, `change at most ${MAX_TRANSACTION_BYTES} bytes`);
    this.#deps.reserve(this.sizeBytes + bytes);
  }

  #missingIn(slot: SlotId): Missing {
    const missing = this.#missing.get(slot) ?? { keys: new Set() };
    this.#missing.set(slot, missing);
    return missing;
  }

  /** Returns the size up to which the whole collection should be fetched now. */
  #countMiss({ stamp }: CollectionId): number {
    const misses = (this.#missesByCollection.get(stamp) ?? 0) + 1;
    this.#missesByCollection.set(stamp, misses);
    const bytes = this.#node.ports.probe.cruel('single-pages') ? 0 : misses * BYTES_PER_MISS;
    return Number.isInteger(Math.log2(misses)) && bytes < 2 * MAX_SLOT_BYTES ? Math.min(bytes, MAX_SLOT_BYTES) : 0;
  }
}

function qualifiedName(db: number, name: string): string {
  return `${db}:${name}`;
}

function pageName(db: number, { actor, stamp }: CollectionId, number: number): string {
  return `${db}/${actor}/${stamp}/${number}`;
}

function maxResponseBytes({ keys, needsValue, valueBytes, collectionBytes }: Wanted): number {
  const { each, all } = MAX_UNREQUESTED_BYTES;
  return Math.min(keys.length * each, all, valueBytes) + (needsValue ? MAX_VALUE_BYTES : 0) + collectionBytes;
}
