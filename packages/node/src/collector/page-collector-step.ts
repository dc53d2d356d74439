/**
 * One step of the collector on one collection. It reads the owner page and the head, and writes at most one entry.
 *
 * 1. Checking that no head has the id, and freeing its pages, happen in one synchronous step. The frees therefore
 *    follow the head's replacement in the log, and cannot survive a rollback or a failover without it.
 * 2. An expired head still has its id. It gets a tombstone first, or a slower clock would revive it without its pages.
 * 3. The owner page is freed last, so a sweep finds every unfinished collection.
 * 4. Nothing is written for an id that a long command is building.
 * 5. Replacing a head ends the locks that can see it, so a deleted collection is freed regardless of locks. A live one
 *    is shared with them (`collector-key-lock-arbiter.ts`).
 * 6. Nothing is written while the owner's key has an intent, even if no head has the id. A hint may have replaced a
 *    head whose pages the intent still changes, or hands to another key.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import {
  winningSiblingExpiresAtMs,
  winningSiblingStamp,
  winningSiblingType,
  winningSiblingValueOffset,
} from '@torc/base/record/encoded-record';
import type { ValueType } from '@torc/base/record/value-type';
import { readCollectionId } from '@torc/collections/pages/head';
import { COLLECTION_OWNER_KEY_PAGE_NUMBER } from '@torc/collections/pages/page-store';
import type { Engine } from '@torc/storage/engine';
import { EngineKey } from '@torc/storage/key';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { RecordView } from '@torc/storage/read/record-view';
import type { BackgroundWriter } from '../store/background-writer.ts';
import { type GarbageEntry, isCollectionValueType } from '../store/collections/garbage-queue.ts';
import type { ExpiredValueTombstoneWriter } from '../store/expired-value-tombstone-writer.ts';
import type { KeyLocks } from '../store/key-locks.ts';
import type { RecordStore } from '../store/record-store.ts';
import { KeyReadResultView } from '../store/views.ts';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import { CollectorKeyLockArbiter } from './collector-key-lock-arbiter.ts';
import { earliestElementExpiryMs, expireSomeElements, freeSomeDetachedTreeNodes } from './type-cleanup.ts';
import { CollectionPageLister } from './collection-page-lister.ts';

/** `more`: the step made progress, and another is needed. `later`: the step could not run now. */
export type PageCollectorStepResult = 'done' | 'more' | 'later';

export interface PageCollectorStepDeps {
  readonly ports: { readonly clock: Clock; readonly probe: TestInstrumentationProbe };
  readonly clock: ExpiryClock;
  readonly engine: Engine;
  readonly recordStore: RecordStore;
  readonly expirer: ExpiredValueTombstoneWriter;
  readonly backgroundWriter: BackgroundWriter;
  readonly keyLocks: KeyLocks;
}

/** No head has the collection's id. `ownerBytes` is the size of the owner page, or 0 if it is missing. */
interface Dead {
  readonly term: object;
  readonly ownerBytes: number;
}

/** A head has the collection's id. */
interface Owned {
  readonly key: EngineKey;
  readonly type: ValueType;
  readonly stamp: number;
  readonly expiresAtMs: number;
}

/** After this many asynchronous disk reads, a step uses blocking reads. */
const MAX_LOADS = 128;

/** Minimum interval between two confirmations of the time, each of which costs a sync or a round trip. */
const CONFIRM_INTERVAL_MS = 1000;

/** Returned by a step that needs a newer confirmed time. */
const NEEDS_TIME = 'needs-time';

export class PageCollectorStep {
  /** The number of pages freed since the node started. */
  freedPages = 0;
  readonly lister: CollectionPageLister;
  readonly #deps: PageCollectorStepDeps;
  readonly #isClosed: () => boolean;
  readonly #bugs: Record<'trustsQueue' | 'ignoresLocks' | 'ignoresIntent' | 'leavesExpiredHead', boolean>;
  readonly #turns = new CollectorKeyLockArbiter();
  readonly #record = new RecordView();
  readonly #head = new KeyReadResultView();
  /** The key of the head that the step has read last. */
  #headKey = new EngineKey();
  #confirmed = { wallMs: 0, atMs: Number.NEGATIVE_INFINITY };

  constructor(deps: PageCollectorStepDeps, isClosed: () => boolean) {
    const { probe } = deps.ports;
    this.#deps = deps;
    this.#isClosed = isClosed;
    this.lister = new CollectionPageLister(deps.engine);
    this.#bugs = {
      trustsQueue: probe.planted('collector-trusts-queue'),
      ignoresLocks: probe.planted('collector-ignores-hold'),
      ignoresIntent: probe.planted('collector-ignores-intent'),
      leavesExpiredHead: probe.planted('collector-leaves-expired-head'),
    };
  }

  /** Rejects with a `DamageError` if the collection cannot be read, and with a `Refusal` if a write is rejected. */
  async run(garbage: GarbageEntry): Promise<PageCollectorStepResult> {
    const end = await this.#withLoads(() => {
      const found = this.#inspect(garbage);
      if (typeof found === 'string') return found;
      return 'key' in found ? this.#maintain(garbage, found) : this.#freePages(garbage, found);
    });
    if (end !== NEEDS_TIME) return end;
    if (this.#isClosed()) return 'more';
    const wallMs = await this.#deps.backgroundWriter.scope.confirmTime(this.#deps.clock.wallMs());
    this.#confirmed = { wallMs, atMs: this.#deps.ports.clock.monotonicMs() };
    return 'more';
  }

  #inspect({ db, id, hasNoHead = false }: GarbageEntry): Dead | Owned | 'done' | 'later' {
    const { engine, keyLocks, recordStore } = this.#deps;
    const { scope } = this.#deps.backgroundWriter;
    const partition = scope.partitions.at(db, id.position);
    if (partition === undefined || this.#isClosed()) return 'done';
    const term = scope.termOf(partition);
    // The partition's leader finds the collection in its own sweep.
    if (term === undefined) return 'done';
    if (!scope.canWrite(partition)) return 'later';
    if (keyLocks.building.has(id.stamp) && !this.#bugs.ignoresLocks) return 'done';
    const owner = recordStore.pages.read(db, id, COLLECTION_OWNER_KEY_PAGE_NUMBER, true);
    // Without the owner page the head cannot be found, so only an empty database proves that there is none.
    if (owner === undefined) return hasNoHead || engine.valueCount(db) === 0 ? { term, ownerBytes: 0 } : 'done';
    const dead = { term, ownerBytes: owner.length };
    const key = new EngineKey().pointAt(db, owner.bytes, owner.start + 1, owner.end);
    // A head lies in the partition of its pages. The key is elsewhere only if it was deleted before a layout change.
    if (scope.partitions.at(db, key.position) !== partition || this.#bugs.trustsQueue) return dead;
    if (recordStore.slotLocks.isPrepared(key) && !this.#bugs.ignoresIntent) return 'later';
    this.#headKey = key;
    const isFound = engine.read(key, this.#record);
    const { bytes, start } = this.#record;
    if (!isFound || !isCollectionValueType(winningSiblingType(bytes, start))) return dead;
    const headId = readCollectionId(bytes, winningSiblingValueOffset(bytes, start));
    if (headId?.stamp !== id.stamp || headId.actor !== id.actor) return dead;
    const expiresAtMs = winningSiblingExpiresAtMs(bytes, start);
    if (this.#bugs.leavesExpiredHead && recordStore.hasExpired(expiresAtMs)) return dead;
    return { key, type: winningSiblingType(bytes, start), stamp: winningSiblingStamp(bytes, start), expiresAtMs };
  }

  #mustWaitForLocks(garbage: GarbageEntry, key: EngineKey): boolean {
    const { keyLocks, ports, recordStore } = this.#deps;
    const locks = [...keyLocks.on(key), recordStore.slotLocks.lockOf(key)].filter((lock) => lock !== undefined);
    return !this.#bugs.ignoresLocks && !this.#turns.mayWrite(garbage, locks, ports.clock.monotonicMs());
  }

  async #freePages(garbage: GarbageEntry, { term, ownerBytes }: Dead): Promise<PageCollectorStepResult> {
    const { engine, ports, recordStore } = this.#deps;
    const { db, id, progress } = garbage;
    const { refusedBatches } = engine;
    const resumes = progress?.term === term && progress.refusedBatches === refusedBatches;
    const { pages, nextPage } = await this.lister.list(
      db,
      id,
      resumes ? progress.nextPage : COLLECTION_OWNER_KEY_PAGE_NUMBER + 1,
    );
    const owner =
      nextPage === undefined && ownerBytes > 0
        ? [{ number: COLLECTION_OWNER_KEY_PAGE_NUMBER, storedBytes: ownerBytes }]
        : [];
    return this.#withLoads((): PageCollectorStepResult => {
      const found = this.#inspect(garbage);
      if (typeof found === 'string') return found;
      const isAsListed = !('key' in found) && found.term === term && found.ownerBytes === ownerBytes;
      if (!isAsListed || engine.refusedBatches !== refusedBatches) return 'more';
      const freed = [...pages, ...owner];
      this.#write(garbage, () => {
        for (const { number, storedBytes } of freed) recordStore.pages.free(db, id, number, storedBytes);
      });
      this.lister.freed(freed.length);
      this.freedPages += freed.length;
      ports.probe.reached('collector: pages freed');
      if (nextPage === undefined) return 'done';
      garbage.progress = { nextPage, term, refusedBatches };
      return 'more';
    });
  }

  /** Deletes the parts of a collection that are expired or detached. */
  #maintain(
    garbage: GarbageEntry,
    { key, type, stamp, expiresAtMs }: Owned,
  ): PageCollectorStepResult | typeof NEEDS_TIME {
    const { expirer, ports, recordStore } = this.#deps;
    const cutoffMs = this.#confirmed.wallMs;
    const writes = recordStore.writeSet();
    if (recordStore.hasExpired(expiresAtMs) || !writes.read(key, this.#head)) {
      // If the time cannot be confirmed now, background expiry deletes the head later, which queues it again.
      if (expiresAtMs > cutoffMs) return this.#mayConfirm() ? NEEDS_TIME : 'done';
      let isAccepted = false as boolean;
      this.#write(garbage, () => (isAccepted = expirer.expire(key, cutoffMs)));
      return isAccepted ? 'more' : 'later';
    }
    const collection = writes.collection(key, this.#head);
    if (collection.hasDetached) {
      if (this.#mustWaitForLocks(garbage, key)) return 'later';
      const before = recordStore.pages.freedCount;
      freeSomeDetachedTreeNodes(type, collection);
      this.#write(garbage, () => recordStore.rewriteHead(stamp, () => writes.apply()));
      this.freedPages += recordStore.pages.freedCount - before;
      ports.probe.reached('collector: detached pages freed');
      return 'more';
    }
    const earliestMs = earliestElementExpiryMs(type, collection);
    if (!recordStore.hasExpired(earliestMs)) return 'done';
    if (earliestMs > cutoffMs) return this.#mayConfirm() ? NEEDS_TIME : 'done';
    if (this.#mustWaitForLocks(garbage, key)) return 'later';
    expireSomeElements(collection, cutoffMs);
    this.#write(garbage, () => recordStore.running.keepingRank(() => writes.apply()));
    expirer.notify(key, 'hexpired');
    return 'more';
  }

  #mayConfirm(): boolean {
    return this.#deps.ports.clock.monotonicMs() - this.#confirmed.atMs >= CONFIRM_INTERVAL_MS;
  }

  /** `#inspect` must have allowed the write in the same synchronous step. */
  #write({ db, id }: GarbageEntry, work: () => void): void {
    const { backgroundWriter } = this.#deps;
    const hasRun = backgroundWriter.write(backgroundWriter.scope.partitions.at(db, id.position) as number, work);
    assert(hasRun, 'the collector writes only as the leader');
  }

  /** Repeats `work` until the records that it reads are in memory. It must write nothing before its last read. */
  async #withLoads<T>(work: () => T | Promise<T>): Promise<T> {
    const { engine, recordStore } = this.#deps;
    for (let loads = 0; loads < MAX_LOADS; loads += 1) {
      try {
        return await work();
      } catch (error) {
        if (error !== NEEDS_DISK_ERROR) throw error;
      }
      await engine.load([recordStore.pages.takeMissed() ?? this.#headKey], this.#record);
    }
    return engine.withLoaded(work);
  }
}
