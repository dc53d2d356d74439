/**
 * The records that a transaction has locked, as the source of its command's write set. An access to any other key or
 * page notes it, and abandons the command with `RECORDS_MISSING`. The caller then calls `fetch`, and runs it again.
 *
 * 1. A run may continue past a miss, to find further ones. `requireRequested` then throws until the next `fetch`, so
 *    only a run that had all its records can end.
 * 2. Keys that only a trial has requested (*guesses*), and pages that were read ahead, do not count towards the
 *    command's limits. They are no longer requested once the total including them has reached a limit.
 * 3. Without locks, the keys of a partition share a step. Omitted values are requested from their own slots, because a
 *    step returns only one large value.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { latin1Bytes } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import {
  type AcquiredKey,
  databaseOfSlot,
  type Granted,
  type SlotId,
  type Wanted,
} from '@torc/cluster/transactions/messages';
import type { Transaction } from '@torc/cluster/transactions/transaction';
import { readCollectionId } from '@torc/collections/pages/head';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { type EngineKey, FIRST_RESERVED_BUCKET_NUMBER } from '@torc/storage/key';
import { RECORDS_MISSING } from '@torc/node/scheduling/restart';
import type { NodeParts } from '@torc/node/node-parts';
import { MAX_VALUE_BYTES } from '@torc/node/limits';
import { KeyLock } from '@torc/node/store/key-lock';
import { keyNameOf } from '@torc/node/store/slot-locks';
import type { KeyReadResultView, ValueVersionToWrite } from '@torc/node/store/views';
import type { WriteSetTotals } from '@torc/node/store/write-admission';
import type { WriteSetSource } from '@torc/node/store/write-set-source';
import { MAX_SLOT_BYTES, MAX_TRANSACTION_BYTES, MAX_TRANSACTION_KEYS } from '@torc/node/limits';
import type { Partitions } from '../replication/partitions.ts';
import { AcquiredPages } from './acquired-pages.ts';
import { CollectionReadAhead } from './collection-read-ahead.ts';
import { MAX_UNREQUESTED_BYTES, openAcquiredHead } from './grant.ts';
import { limitExceeded } from './limits.ts';
import { PageFetch, type WantedPages } from './page-fetch.ts';
import { positionOfName } from './slot-changes.ts';

type LocalParts = Pick<NodeParts, 'advice' | 'clock' | 'engine' | 'keyLocks' | 'ports' | 'recordStore' | 'waits'>;

/** Limits speculative locks in proportion to the number of keys that the command has actually used. */
const FREE_GUESSES = 64;
const GUESSES_PER_KEY = 16;
const MAX_GUESSED_KEY_BYTES = 1024;

/** Maximum number of slots that are asked for a value of any size in one round. Each may reply with 16 MiB. */
const MAX_LARGE_VALUES_PER_FETCH = 16;

/** A leader loads the values of one step together, and they share one limit on the size of its reply. */
const MAX_SLOTS_PER_READ = 16;

/** With more omitted values a read takes locks, because one conflict would waste all their transfers. */
const MAX_UNLOCKED_OMISSIONS = 64;

const NO_PAGES: WantedPages = { collectionBytes: 0 };

/** The approximate size of a record's metadata. */
const RECORD_BYTES = 64;

/** The primary's work for one key in one phase, as a size for `warnOfStall`. */
const STALL_BYTES_PER_KEY = 256;

interface Missing {
  readonly keys: Set<string>;
  /** A key whose omitted value is needed. */
  omittedKey?: string;
}

export interface AcquiredRecordsDeps {
  readonly node: LocalParts;
  /** The layouts at the start of the transaction. A leader with another layout ends it. */
  readonly partitions: Partitions;
  /** Sets the memory that the transaction needs. Throws `TRANSACTION_ABORTED` if it must wait for that. */
  reserve(bytes: number): void;
  /** Called before keys are locked. Throws `TRANSACTION_ABORTED` if the command must wait for its turn on one. */
  admitKeys(slot: SlotId, names: readonly string[]): void;
  /** Whether locking the key would make the command wait for admission, or for its sender's undelivered hints. */
  wouldWaitFor(slot: SlotId, name: string): boolean;
}

export class AcquiredRecords implements WriteSetSource {
  /** The database of the primary slot. */
  readonly db: number;
  readonly transaction: Transaction;
  /** The size of the acquired keys, values and pages. */
  sizeBytes = 0;
  /** Whether the command adds data, so that a full database rejects it. */
  needsRoom = false;
  /** Whether the run has continued past a miss. Missing keys then appear absent, and nothing may have an effect. */
  isTrial = false;
  mayGuess = true;
  /** The number of keys and pages that have been missed since the last `fetch`. */
  missingCount = 0;
  /** The number of times that `request` has returned false. */
  keyMisses = 0;
  fetchCount = 0;
  readonly admission: WriteSetSource['admission'] = {
    admit: (key, next, pending) => this.#admit(key, next, pending),
    measure: (key, valueBytes, pending) => this.#measure(key, valueBytes, pending),
  };
  readonly pages: WriteSetSource['pages'] = {
    read: (db, id, number) => this.#readPage(db, id, number),
    sizeOf: (_db, _id, _number, estimateBytes) => estimateBytes,
    missedPages: (db, id, numbers) => this.#noteMissedPages(db, id, numbers),
  };
  readonly running: WriteSetSource['running'] = { requireRoom: (bytes) => this.#requireRoom(bytes) };
  readonly #deps: AcquiredRecordsDeps;
  readonly #node: LocalParts;
  readonly #isForScript: boolean;
  /** The acquired keys, by `qualifiedName`. */
  readonly #keys = new Map<string, AcquiredKey>();
  readonly #guesses = new Set<string>();
  /** The keys whose values count towards the limit on reads. */
  readonly #usedValues = new Set<AcquiredKey>();
  /** The acquired strings whose values have not been sent, by `qualifiedName`. */
  readonly #omitted = new Map<string, { readonly slot: SlotId; readonly name: string }>();
  /** An entry for each acquired head that has pages, by `collectionName`. */
  readonly #collections = new Map<string, AcquiredPages>();
  /** The keys that the command has written in any of its runs, by `qualifiedName`. */
  readonly #written = new Set<string>();
  readonly #missing = new Map<SlotId, Missing>();
  /** Without locks, the slot to which the keys of each slot are addressed. */
  readonly #addresses = new Map<SlotId, SlotId>();
  /** The step that the next slot joins, by database and partition. */
  readonly #openSteps = new Map<number, { readonly address: SlotId; slotCount: number }>();
  /** The `qualifiedName` of each key that was requested without a lock, in that order. */
  readonly #unlockedKeys: string[] = [];
  readonly #postponed: EngineKey[] = [];
  readonly #missingPages = new Set<AcquiredPages>();
  readonly #readAhead = new CollectionReadAhead();
  /** The number of acquired and missing keys, including guesses. */
  #keyCount = 0;
  #usedBytes = 0;
  #isAcquiringGuesses = false;
  #hasMissedValue = false;

  constructor(deps: AcquiredRecordsDeps, transaction: Transaction, isForScript: boolean) {
    this.#deps = deps;
    this.#node = deps.node;
    this.transaction = transaction;
    this.db = databaseOfSlot(transaction.info.primary);
    this.#isForScript = isForScript;
    // The primary is locked even if the command has no key there, because its token shows that the term has lasted.
    if (transaction.takesLocks) this.#missingIn(transaction.info.primary);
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

  /** Aborts a transaction that is stuck or has failed while it acquires guesses, so that it is repeated without any. */
  giveUpGuesses(): void {
    if (!this.#isAcquiringGuesses) return;
    this.mayGuess = false;
    this.transaction.abort();
  }

  /** Returns whether the key has been acquired. If not, the next `fetch` acquires it, unless it is a rejected guess. */
  request(key: EngineKey): boolean {
    const name = keyNameOf(key);
    const qualified = qualifiedName(key.bucket, name);
    if (this.#keys.has(qualified)) {
      if (!this.isTrial && this.#guesses.delete(qualified)) this.#useKey(name);
      return true;
    }
    this.#node.recordStore.requireSizes(name.length, 0);
    this.keyMisses += 1;
    const slot = this.#addressOf(key);
    if (this.#missing.get(slot)?.keys.has(name) === true) return false;
    if (this.isTrial && !this.#allowsGuess(key, slot, name)) return false;
    this.#keyCount += 1;
    if (this.isTrial) this.#guesses.add(qualified);
    else this.#useKey(name);
    this.#missingIn(slot).keys.add(name);
    if (!this.transaction.takesLocks) this.#unlockedKeys.push(qualified);
    this.missingCount += 1;
    return false;
  }

  #addressOf({ bucket, position }: EngineKey): SlotId {
    const slot = this.slotAt(bucket, position);
    const partition = this.transaction.takesLocks ? undefined : this.#deps.partitions.at(bucket, position);
    if (partition === undefined) return slot;
    return this.#addresses.getOrInsertComputed(slot, () => {
      const id = partition * FIRST_RESERVED_BUCKET_NUMBER + bucket;
      let step = this.#openSteps.get(id);
      if (step === undefined || step.slotCount === MAX_SLOTS_PER_READ) step = { address: slot, slotCount: 0 };
      step.slotCount += 1;
      this.#openSteps.set(id, step);
      return step.address;
    });
  }

  /**
   * Like `request`, but the keys outside the primary slot are acquired only by the second `fetch`. A command that ends
   * without them then sends no message, and locks nothing on other nodes.
   */
  requestPrimaryFirst(keys: readonly EngineKey[]): void {
    for (const key of keys) {
      if (this.slotAt(key.bucket, key.position) === this.transaction.info.primary) this.request(key);
      else this.#postponed.push(key);
    }
  }

  /** Throws `RECORDS_MISSING` instead if keys are postponed, because a trial would only find those. */
  beginTrialIfMissing(): void {
    if (this.#postponed.length > 0) this.requireRequested();
    this.isTrial = this.missingCount > 0;
  }

  /** Throws `RECORDS_MISSING` if a record has been missed since the last `fetch`. */
  requireRequested(): void {
    if (this.missingCount === 0 || (this.isTrial && this.#node.ports.probe.planted('trial-run-replies'))) return;
    throw RECORDS_MISSING;
  }

  /**
   * Call before a collection is copied. Its first miss then fetches all its pages, or enough of them to show that they
   * do not fit into an intent. In that case, this throws a `Refusal` in the next run.
   */
  expectCopy(db: number, id: CollectionId): void {
    const pages = this.#collections.get(collectionName(db, id));
    if (pages === undefined || this.isTrial) return;
    pages.willBeCopied = true;
    if (pages.sizeBytes > MAX_SLOT_BYTES)
      throw limitExceeded(this.#node.advice, db, `change at most ${MAX_SLOT_BYTES} bytes in one slot`);
  }

  /** Acquires the missing keys and pages. Throws `TRANSACTION_ABORTED`, a `Refusal` or a `DamageError`. */
  async fetch(): Promise<void> {
    const { transaction } = this;
    if (!transaction.takesLocks && this.#omitted.size > MAX_UNLOCKED_OMISSIONS) transaction.abort();
    transaction.requireOpen();
    if (this.fetchCount > 0) for (const key of this.#postponed.splice(0)) this.request(key);
    if (this.#missing.size + this.#missingPages.size === 0) return;
    this.#isAcquiringGuesses = this.isTrial && this.#guesses.size > 0;
    this.isTrial = false;
    this.missingCount = 0;
    this.fetchCount += 1;
    // Collections that the command may never read must not use up the room for read-ahead in those that it does.
    const others = this.sizeBytes < MAX_TRANSACTION_BYTES / 4 ? this.#readAhead.choose(this.#missingPages) : [];
    const collections = [...this.#missingPages, ...others];
    const pageFetch = new PageFetch(collections, ({ db, id }) => this.slotAt(db, id.position));
    for (let wanted = this.#nextRound(pageFetch); wanted.size > 0; wanted = this.#nextRound(pageFetch)) {
      const slots = [...wanted.keys()];
      if (transaction.takesLocks) for (const [slot, { keys }] of wanted) this.#deps.admitKeys(slot, keys);
      this.#deps.reserve([...wanted.values()].reduce((sum, one) => sum + maxResponseBytes(one), this.sizeBytes));
      this.warnOfStall();
      const grants = await (transaction.takesLocks ? transaction.acquire(wanted) : transaction.read(wanted));
      this.warnOfStall();
      for (const [at, granted] of grants.entries()) this.#add(slots[at] as SlotId, granted);
      this.#deps.reserve(this.sizeBytes);
    }
    for (const { missed } of this.#missingPages) missed.clear();
    this.#missingPages.clear();
    this.#isAcquiringGuesses = false;
  }

  /** Call before the steps or responses of a phase are handled, which happens in one turn for all keys. */
  warnOfStall(): void {
    this.#node.recordStore.warnOfStall(this.#keyCount * STALL_BYTES_PER_KEY);
  }

  #nextRound(pageFetch: PageFetch): Map<SlotId, Wanted> {
    const pagesBySlot = pageFetch.nextRound(this.#wantsExtraPages());
    for (const slot of pagesBySlot.keys()) this.#missingIn(slot);
    // Values that the command may not need get at most half of what the limit leaves.
    const valueBytes = Math.floor(Math.max(0, MAX_TRANSACTION_BYTES - this.sizeBytes) / 2 / this.#missing.size);
    const isForScript = this.#isForScript;
    const wanted = new Map<SlotId, Wanted>();
    for (const [slot, { keys: names, omittedKey }] of this.#missing) {
      const needsValue = omittedKey !== undefined;
      const keys = needsValue ? [...new Set([omittedKey, ...names])] : [...names];
      const { page, optionalPages, collectionBytes } = pagesBySlot.get(slot) ?? NO_PAGES;
      wanted.set(slot, { keys, needsValue, valueBytes, isForScript, page, optionalPages, collectionBytes });
    }
    this.#missing.clear();
    return wanted;
  }

  #wantsExtraPages(): boolean {
    return this.sizeBytes <= MAX_TRANSACTION_BYTES && !this.#node.ports.probe.cruel('single-pages');
  }

  #add(slot: SlotId, { keys, pages }: Granted): void {
    const db = databaseOfSlot(slot);
    for (const acquired of keys) {
      const { key, value, isOmitted } = acquired;
      const qualified = qualifiedName(db, key);
      if (isOmitted && value?.type === STRING)
        this.#omitted.set(qualified, { slot: this.slotAt(db, positionOfName(key)), name: key });
      else this.#omitted.delete(qualified);
      this.#keys.set(qualified, acquired);
      this.sizeBytes += key.length + (value?.bytes.length ?? 0);
      if (value === undefined || value.type === STRING || isOmitted) continue;
      const id = readCollectionId(value.bytes, 0);
      if (id === undefined) continue;
      const collection = new AcquiredPages(db, id, () => openAcquiredHead(this.#node, db, key, value));
      this.#collections.set(collectionName(db, id), collection);
      // A script finds its missing pages with a trial.
      if (!this.#isForScript) this.#readAhead.add(collection);
    }
    for (const page of pages) {
      this.#collections.get(collectionName(db, page.collection))?.add(page);
      this.sizeBytes += page.content?.length ?? 0;
    }
  }

  /** A guess must not make the command wait for a leader, admission or hints, because it may not need the key. */
  #allowsGuess(key: EngineKey, slot: SlotId, name: string): boolean {
    const { size } = this.#guesses;
    return (
      this.mayGuess &&
      size < FREE_GUESSES + GUESSES_PER_KEY * (this.#keyCount - size) &&
      this.#keyCount < MAX_TRANSACTION_KEYS &&
      key.end - key.start <= MAX_GUESSED_KEY_BYTES &&
      this.#node.waits.link?.leaderOf([key]) !== undefined &&
      !this.#deps.wouldWaitFor(slot, name)
    );
  }

  #useKey(name: string): void {
    if (this.#keyCount - this.#guesses.size > MAX_TRANSACTION_KEYS)
      throw limitExceeded(this.#node.advice, this.db, `use at most ${MAX_TRANSACTION_KEYS} keys`);
    this.#useBytes(name.length);
  }

  #useBytes(bytes: number): void {
    this.#usedBytes += bytes;
    if (this.#usedBytes > MAX_TRANSACTION_BYTES)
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
    const acquired = this.#find(key);
    const { key: name, value, isOmitted } = acquired;
    if (value === undefined) return into.show(undefined);
    if (recordStore.hasExpired(value.expiresAtMs)) {
      if (!this.isTrial) recordStore.running.foundExpired(key);
      return into.show(undefined);
    }
    if (into.needsValue && isOmitted) {
      // A large value is not fetched on a guess.
      if (this.isTrial) throw RECORDS_MISSING;
      this.#missingIn(this.slotAt(key.bucket, key.position)).omittedKey = name;
      this.missingCount += 1;
      if (this.#hasMissedValue && !this.#isForScript) this.#readAheadOmitted();
      this.#hasMissedValue = true;
      throw RECORDS_MISSING;
    }
    if (into.needsValue && !this.isTrial && !this.#usedValues.has(acquired)) {
      this.#usedValues.add(acquired);
      this.#useBytes(value.bytes.length);
    }
    return into.show({ type: value.type, expiresAtMs: value.expiresAtMs, value: value.bytes });
  }

  /** A command such as MGET would otherwise need a round trip, and another run, for each omitted value. */
  #readAheadOmitted(): void {
    if (this.sizeBytes > MAX_TRANSACTION_BYTES) return;
    let largeCount = 1;
    // Without locks, `#omitted` is grouped by partition. The order of the requests spreads each round over the leaders.
    const order = this.transaction.takesLocks ? this.#omitted.keys() : this.#unlockedKeys;
    for (const qualified of order) {
      const omitted = this.#omitted.get(qualified);
      if (omitted === undefined) continue;
      const { slot, name } = omitted;
      const missing = this.#missingIn(slot);
      // A small value that did not fit into an earlier grant arrives when its key is acquired again.
      missing.keys.add(name);
      if (missing.omittedKey !== undefined || largeCount === MAX_LARGE_VALUES_PER_FETCH) continue;
      missing.omittedKey = name;
      largeCount += 1;
    }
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
    if (this.isTrial) return { key: keyNameOf(key), stamp: 0, isOmitted: false };
    throw RECORDS_MISSING;
  }

  #readPage(db: number, id: CollectionId, number: number): ByteRange | undefined {
    this.#node.recordStore.pages.lookups += 1;
    const pages = this.#collections.get(collectionName(db, id));
    // The command has created this collection, so all its pages are in the write set.
    if (pages === undefined) return undefined;
    const page = pages.read(number);
    if (page === undefined) {
      this.#noteMissedPage(pages, number);
      throw RECORDS_MISSING;
    }
    if (!page.isUsed && !this.isTrial) {
      page.isUsed = true;
      this.#useBytes(page.content?.length ?? 0);
    }
    return page.content;
  }

  #noteMissedPages(db: number, id: CollectionId, numbers: readonly number[]): void {
    const pages = this.#collections.get(collectionName(db, id));
    if (pages === undefined || pages.missed.size === 0) return;
    for (const number of numbers) if (pages.read(number) === undefined) this.#noteMissedPage(pages, number);
  }

  #noteMissedPage(pages: AcquiredPages, number: number): void {
    if (pages.missed.has(number) || this.missingCount >= 2 * MAX_TRANSACTION_KEYS) return;
    pages.missed.add(number);
    this.#missingPages.add(pages);
    this.missingCount += 1;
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
    if (!this.isTrial) this.#written.add(qualifiedName(key.bucket, this.#find(key).key));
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
    return this.#missing.getOrInsertComputed(slot, () => ({ keys: new Set() }));
  }
}

function qualifiedName(db: number, name: string): string {
  return `${db}:${name}`;
}

function collectionName(db: number, { actor, stamp }: CollectionId): string {
  return `${db}/${actor}/${stamp}`;
}

function maxResponseBytes({ keys, needsValue, valueBytes, collectionBytes }: Wanted): number {
  const { each, all } = MAX_UNREQUESTED_BYTES;
  return Math.min(keys.length * each, all, valueBytes) + (needsValue ? MAX_VALUE_BYTES : 0) + collectionBytes;
}
