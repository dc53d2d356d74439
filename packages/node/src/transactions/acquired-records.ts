/**
 * The records that a transaction has locked, as the source of its command's write set. An access to any other key or
 * page notes it, and abandons the command with `RECORDS_MISSING`. The caller then calls `fetch`, and runs it again.
 */
import { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import { type AcquiredKey, type PageAddress, type SlotId, slotIdAt } from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import type { CollectionId } from '@torc/collections/pages/page-store';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '../node-parts.ts';
import { KeyLock } from '../store/key-lock.ts';
import { keyNameOf } from '../store/slot-locks.ts';
import type { KeyReadResultView, ValueVersionToWrite } from '../store/views.ts';
import type { WriteSetTotals } from '../store/write-admission.ts';
import type { WriteSetSource } from '../store/write-set-source.ts';
import { limitExceeded, MAX_SLOT_BYTES, MAX_TRANSACTION_BYTES, MAX_TRANSACTION_KEYS } from './limits.ts';

export const RECORDS_MISSING: Error = new Error('the command needs records that its transaction has not acquired');

/**
 * At a collection's 1st, 2nd, 4th … missing page, all its pages are fetched if they take less than this for each miss
 * so far. A fixed number of misses would not do: one ZADD to ten million members looks up 13 pages.
 */
const BYTES_PER_MISS: number = 64 * 1024;

/** The approximate size of a record's metadata. */
const RECORD_BYTES = 64;

interface Missing {
  readonly keys: Set<string>;
  /** A key whose omitted value is needed. */
  omittedKey?: string;
  page?: PageAddress;
}

export class AcquiredRecords implements WriteSetSource {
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
    read: (_db, id, number) => this.#readPage(id, number),
    sizeOf: (_db, _id, _number, estimateBytes) => estimateBytes,
  };
  readonly running: WriteSetSource['running'] = { requireRoom: (bytes) => this.#requireRoom(bytes) };
  readonly #node: NodeParts;
  readonly #isForScript: boolean;
  readonly #keys = new Map<string, AcquiredKey>();
  readonly #pages = new Map<string, ByteRange | undefined>();
  readonly #missesByCollection = new Map<number, number>();
  /** The keys that the command has written in any of its runs. */
  readonly #written = new Set<string>();
  #missing = new Map<SlotId, Missing>();
  #missingKeyCount = 0;

  constructor(node: NodeParts, transaction: Transaction, db: number, isForScript: boolean) {
    this.#node = node;
    this.transaction = transaction;
    this.db = db;
    this.#isForScript = isForScript;
    // The primary is locked even if the command has no key there, because its token shows that the term has lasted.
    this.#missingIn(transaction.info.primary);
  }

  /** Returns a private write set and a frozen clock, for a run that ends within the current turn. */
  openForOneTurn(partition: number): KeyLock {
    const { clock, keyLocks, recordStore } = this.#node;
    const deps = { expiryClock: clock, recordStore, building: keyLocks.building, onAbandoned() {}, onClosed() {} };
    return new KeyLock(deps, { partition, source: this, scratch: recordStore.scratch });
  }

  /** Returns whether the key has been acquired. If not, the next `fetch` acquires it. */
  request(key: EngineKey): boolean {
    if (key.bucket !== this.db) throw limitExceeded(this.db, 'use only one database');
    const name = keyNameOf(key);
    if (this.#keys.has(name)) return true;
    this.#node.recordStore.requireSizes(name.length, 0);
    const { keys } = this.#missingIn(slotIdAt(this.db, key.position));
    if (keys.has(name)) return false;
    if (this.#keys.size + this.#missingKeyCount >= MAX_TRANSACTION_KEYS) {
      throw limitExceeded(this.db, `use at most ${MAX_TRANSACTION_KEYS} keys`);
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
    const wanted = [...this.#missing].map(([slot, { keys, page, omittedKey }]) => {
      const needsValue = omittedKey !== undefined;
      const collectionBytes = page === undefined ? 0 : this.#countMiss(page.collection);
      const names = needsValue ? [omittedKey, ...keys] : [...keys];
      return [slot, { keys: names, needsValue, valueBytes, isForScript, page, collectionBytes }] as const;
    });
    this.#missing = new Map();
    this.#missingKeyCount = 0;
    for (const { keys, pages } of await this.transaction.acquire(new Map(wanted))) {
      for (const acquired of keys) {
        this.#keys.set(acquired.key, acquired);
        this.sizeBytes += acquired.key.length + (acquired.value?.bytes.length ?? 0);
      }
      for (const { collection, number, content } of pages) {
        this.#pages.set(pageName(collection, number), content && ByteRange.of(content));
        this.sizeBytes += content?.length ?? 0;
      }
    }
    if (this.sizeBytes > MAX_TRANSACTION_BYTES)
      throw limitExceeded(this.db, `read at most ${MAX_TRANSACTION_BYTES} bytes`);
  }

  /** Whether the command may have written the key. */
  mayHaveWritten(name: string): boolean {
    return this.#written.has(name);
  }

  /** The keys that the command may have written, and that had no value before. */
  *possiblyCreatedKeys(): Generator<Uint8Array> {
    for (const name of this.#written) {
      const value = this.#keys.get(name)?.value;
      if (value === undefined || this.#node.recordStore.hasExpired(value.expiresAtMs)) yield latin1Bytes(name);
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
    this.#missingIn(slotIdAt(this.db, key.position)).omittedKey = name;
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
    const acquired = key.bucket === this.db ? this.#keys.get(keyNameOf(key)) : undefined;
    if (acquired !== undefined) return acquired;
    this.request(key);
    throw RECORDS_MISSING;
  }

  #readPage(collection: CollectionId, number: number): ByteRange | undefined {
    const name = pageName(collection, number);
    this.#node.recordStore.pages.lookups += 1;
    if (this.#pages.has(name)) return this.#pages.get(name);
    this.#missingIn(slotIdAt(this.db, collection.position)).page = { collection, number };
    throw RECORDS_MISSING;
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
    this.#written.add(this.#find(key).key);
    const logBytes = pending.logBytes + RECORD_BYTES + key.end - key.start + valueBytes;
    this.#requireRoom(logBytes);
    return { logBytes, highest: 0 };
  }

  #requireRoom(bytes: number): void {
    if (bytes > MAX_TRANSACTION_BYTES) throw limitExceeded(this.db, `change at most ${MAX_TRANSACTION_BYTES} bytes`);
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

function pageName({ actor, stamp }: CollectionId, number: number): string {
  return `${actor}/${stamp}/${number}`;
}
