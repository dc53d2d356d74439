/**
 * Prepares an unsharded database for sharding, by moving the pages of every collection into the slot of its key.
 * `RENAME` moves only the head, so the pages may lie in another slot, which sharding would put on other nodes.
 *
 * The leader makes one pass over the owner pages. A finished pass proves that no such collection is left, because:
 *
 * 1. From its start, a `RENAME` across slots copies the pages.
 * 2. It first waits for the long runs that were open then, whose writes may still include such a `RENAME`.
 * 3. It counts only in the term in which it began, and only while none of this node's writes is rolled back.
 */
import { assert } from '@torc/base/assert';
import { DamageError } from '@torc/base/errors';
import { slotOf } from '@torc/base/position';
import {
  winningSiblingIsTombstone,
  winningSiblingType,
  winningSiblingValueOffset,
  winningSiblingValueLength,
} from '@torc/base/record/encoded-record';
import { readCollectionId } from '@torc/collections/pages/head';
import { type CollectionId, COLLECTION_OWNER_KEY_PAGE_NUMBER } from '@torc/collections/pages/page-store';
import { EngineKey, collectionPageBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import { handleBackgroundError } from '@torc/storage/background-errors';
import type { ReplicationHost } from '@torc/ring/replication/replication-host';
import { isUnsharded } from '@torc/ring/request';
import { isCollectionValueType } from '@torc/node/store/collections/garbage-queue';
import { collectionIdOfPage, keyAfterCollectionPages, pageNumberOfKey } from '@torc/node/store/collections/page-key';
import { RecordWalk } from '@torc/node/store/record-walk';
import { sleep } from '@torc/node/time/sleep';
import { relocateCollection, type CollectionRelocationDeps } from './relocate-collection.ts';

/** Owner pages read in one step. */
const STEP_OWNERS = 64;

/** Interval between attempts to copy a collection, and between checks for earlier long runs to end. */
const RETRY_MS = 100;

/** The delay before a pass that has failed starts again. */
const RESTART_MS = 1000;

/** The states of a pass, and what each means for the layout change. A pass that has failed is repeated. */
const OBSTACLES = {
  running: 'is copying collections that were renamed across slots',
  damaged: 'cannot read a collection of this database: run torc fsck on it, or torc repair',
  done: undefined,
} as const;

export interface CollectionPageRelocatorDeps extends CollectionRelocationDeps {
  readonly leaders: Pick<ReplicationHost, 'partitions' | 'trusted'>;
  /** Whether the database is unsharded, and a change to sharded has been requested. */
  isPending(db: number): boolean;
}

interface Pass {
  readonly db: number;
  readonly partition: number;
  readonly term: object;
  readonly refusedBatches: number;
  state: keyof typeof OBSTACLES;
}

/** A collection whose owner page names a key in another slot. It may have been deleted. */
interface Misplaced {
  readonly id: CollectionId;
  readonly key: EngineKey;
}

export class CollectionPageRelocator {
  readonly #host: CollectionPageRelocatorDeps;
  readonly #passes = new Map<number, Pass>();
  readonly #record = new RecordView();
  #isClosed = false;

  constructor(host: CollectionPageRelocatorDeps) {
    this.#host = host;
  }

  /** Starts a pass on the database's leader. Returns the reason why it cannot be sharded yet, if there is one. */
  advance(db: number): string | undefined {
    return OBSTACLES[(this.#currentPass(db) ?? this.#begin(db))?.state ?? 'running'];
  }

  /** Whether a collection that is renamed may keep its pages in another slot. */
  allowsOtherSlot(db: number): boolean {
    return this.#currentPass(db) === undefined || this.#host.node.probe.planted('rename-ignores-relocation');
  }

  close(): void {
    this.#isClosed = true;
  }

  #termOf(db: number, partition: number): object | undefined {
    const { leaders } = this.#host;
    const applies = !this.#isClosed && this.#host.isPending(db) && leaders.partitions.at(db, 0) === partition;
    return applies ? leaders.trusted?.termOf(partition) : undefined;
  }

  /** Returns the database's pass, and forgets it for good if it is no longer valid. */
  #currentPass(db: number): Pass | undefined {
    const pass = this.#passes.get(db);
    if (pass === undefined) return undefined;
    const { refusedBatches } = this.#host.node.engine;
    if (this.#termOf(db, pass.partition) === pass.term && refusedBatches === pass.refusedBatches) return pass;
    this.#passes.delete(db);
    return undefined;
  }

  #isCurrent(pass: Pass): boolean {
    return this.#currentPass(pass.db) === pass;
  }

  #begin(db: number): Pass | undefined {
    const { leaders, node, parts } = this.#host;
    const partition = leaders.partitions.at(db, 0);
    if (partition === undefined || !isUnsharded(partition) || leaders.trusted?.canRun(partition) !== true)
      return undefined;
    const term = this.#termOf(db, partition);
    if (term === undefined) return undefined;
    const pass: Pass = { db, partition, term, refusedBatches: node.engine.refusedBatches, state: 'running' };
    this.#passes.set(db, pass);
    node.whileOpen(this.#run(pass)).catch((error: unknown) => {
      if (error instanceof DamageError) pass.state = 'damaged';
      else handleBackgroundError(parts.ports.clock, error);
      parts.ports.clock.setTimer(RESTART_MS, () => this.#isCurrent(pass) && this.#passes.delete(db));
    });
    return pass;
  }

  async #run(pass: Pass): Promise<void> {
    const { node, parts } = this.#host;
    const earlier = parts.keyLocks.all.filter(
      ({ partition, isReadOnly }) => partition === pass.partition && !isReadOnly,
    );
    while (earlier.some(({ end }) => end === undefined) && this.#isCurrent(pass))
      await sleep(parts.ports.clock, RETRY_MS);
    let from: Uint8Array | undefined = keyRangeOfBucket(collectionPageBucketOf(pass.db)).from;
    while (from !== undefined) {
      if (!this.#isCurrent(pass)) return;
      const misplaced: Misplaced[] = [];
      from = await this.#list(pass.db, from, misplaced);
      for (const collection of misplaced) await this.#relocate(pass, collection);
      await node.engine.pause();
    }
    assert(
      earlier.every(({ end }) => end !== undefined),
      'a finished pass has waited for the earlier long runs',
    );
    pass.state = 'done';
  }

  /** Reads the next owner pages. Returns the key at which to continue, or `undefined` at the end. */
  async #list(db: number, from: Uint8Array, misplaced: Misplaced[]): Promise<Uint8Array | undefined> {
    const { engine } = this.#host.node;
    const view = engine.snapshots.takeUncommitted();
    try {
      const walk = new RecordWalk(engine, view, { ...keyRangeOfBucket(collectionPageBucketOf(db)), from });
      let next = from;
      for (let left = STEP_OWNERS; left > 0; left -= 1) {
        if (!(await walk.seek(next))) return undefined;
        const key = ownerOf(db, walk);
        if (key !== undefined && slotOf(key.position) !== slotOf(walk.key.position))
          misplaced.push({ id: collectionIdOfPage(walk.key), key });
        next = keyAfterCollectionPages(walk.key);
      }
      return next;
    } finally {
      view.close();
    }
  }

  async #relocate(pass: Pass, { id, key }: Misplaced): Promise<void> {
    const { parts } = this.#host;
    const remains = (): boolean => this.#isCurrent(pass) && this.#hasHead(id, key);
    while (remains()) {
      await relocateCollection(this.#host, pass.partition, key);
      if (!remains()) return;
      // An expired head cannot be copied, but a slower clock could revive it. The collector writes its tombstone.
      parts.collector.garbage.add(pass.db, id);
      await sleep(parts.ports.clock, RETRY_MS);
    }
  }

  /** Whether the key's record is a head with this id, even an expired one. */
  #hasHead(id: CollectionId, key: EngineKey): boolean {
    const { engine } = this.#host.node;
    if (!engine.withLoaded(() => engine.read(key, this.#record))) return false;
    const { bytes, start } = this.#record;
    const headId = isCollectionValueType(winningSiblingType(bytes, start))
      ? readCollectionId(bytes, winningSiblingValueOffset(bytes, start))
      : undefined;
    return headId?.stamp === id.stamp && headId.actor === id.actor;
  }
}

/** Returns the key that the current record names, if it is an owner page: a kind byte, followed by the key. */
function ownerOf(db: number, { key, recordBytes, recordStart }: RecordWalk): EngineKey | undefined {
  if (pageNumberOfKey(key) !== COLLECTION_OWNER_KEY_PAGE_NUMBER || winningSiblingIsTombstone(recordBytes, recordStart))
    return undefined;
  const start = winningSiblingValueOffset(recordBytes, recordStart);
  const bytes = recordBytes.slice(start + 1, start + winningSiblingValueLength(recordBytes, recordStart));
  return new EngineKey().pointAt(db, bytes, 0, bytes.length);
}
