/**
 * Walks the page buckets, and queues every collection in them for the collector. It reads one record of each
 * collection, the owner page, and seeks over the others.
 */
import { DamageError } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Engine } from '@torc/storage/engine';
import {
  readBucketFromKeyPrefix,
  compareKeys,
  databaseOfBucket,
  isCollectionPageBucket,
  KEY_PREFIX_BYTES,
  type KeyRange,
  keyPrefixAsNumber,
} from '@torc/storage/key';
import type { GarbageQueue } from '../store/collections/garbage-queue.ts';
import { encodedPageKey, collectionIdOfPage, keyAfterCollectionPages } from '../store/collections/page-key.ts';
import { RecordWalk } from '../store/record-walk.ts';

/** Records read in one step. */
const STEP_RECORDS = 64;

export class CollectionGarbageSweep {
  readonly #engine: Engine;
  readonly #queue: GarbageQueue;
  /** Pending ranges, by their first bucket and position. */
  readonly #waiting = new Map<number, KeyRange>();
  /** The rest of the range that is being swept. A new request does not restart it, so every sweep ends. */
  #current: KeyRange | undefined;

  constructor(engine: Engine, queue: GarbageQueue) {
    this.#engine = engine;
    this.#queue = queue;
  }

  get isDue(): boolean {
    return this.#current !== undefined || this.#waiting.size > 0;
  }

  /** Schedules those of the ranges that may contain pages. */
  add(ranges: readonly KeyRange[]): void {
    for (const range of ranges) {
      const bucket = readBucketFromKeyPrefix(range.from, 0);
      if (!isCollectionPageBucket(bucket) || this.#engine.valueCount(bucket) === 0) continue;
      const from = Uint8Array.from({ length: KEY_PREFIX_BYTES }, (_, at) => range.from[at] ?? 0);
      this.#waiting.set(keyPrefixAsNumber(from, 0), { ...range, from });
    }
  }

  async step(): Promise<void> {
    const range = (this.#current ??= this.#takeWaiting());
    if (range === undefined) return;
    const view = this.#engine.snapshots.takeUncommitted();
    try {
      await this.#visit(new RecordWalk(this.#engine, view, range), range);
    } catch (error) {
      if (!(error instanceof DamageError)) throw error;
      this.#current = afterDamage(this.#current ?? range, this.#engine.parts.compactor.rangeOfDamage(error));
    } finally {
      view.close();
    }
  }

  async #visit(walk: RecordWalk, range: KeyRange): Promise<void> {
    const db = databaseOfBucket(readBucketFromKeyPrefix(range.from, 0));
    let more = await walk.begin();
    for (let left = STEP_RECORDS; more && left > 0; left -= 1) {
      const isFreed = winningSiblingIsTombstone(walk.recordBytes, walk.recordStart);
      // Behind a freed owner page there are normally only freed pages. If a repair has restored one of them, it can be
      // freed only in an empty database (`page-collector-step.ts`), so it is looked for only there.
      const readsAll = isFreed && this.#engine.valueCount(db) === 0;
      if (!isFreed) this.#queue.add(db, collectionIdOfPage(walk.key));
      const from = readsAll ? encodedPageKey(walk.key, 1) : keyAfterCollectionPages(walk.key);
      this.#current = { ...range, from };
      more = await (readsAll ? walk.next() : walk.seek(from));
    }
    if (!more || this.#engine.valueCount(readBucketFromKeyPrefix(range.from, 0)) === 0) this.#current = undefined;
  }

  #takeWaiting(): KeyRange | undefined {
    const [first] = this.#waiting;
    if (first !== undefined) this.#waiting.delete(first[0]);
    return first?.[1];
  }
}

/** Skips a damaged block, or to the next 256th of the ring if the block's extent is unknown. */
function afterDamage(range: KeyRange, block: KeyRange | undefined): KeyRange | undefined {
  const from = block?.to;
  if (from !== undefined && compareKeys(from, range.from) > 0) {
    return range.to === undefined || compareKeys(from, range.to) < 0 ? { ...range, from } : undefined;
  }
  const [high = 0, low = 0, part = 0] = range.from;
  return part === 0xff ? undefined : { ...range, from: Uint8Array.of(high, low, part + 1) };
}
