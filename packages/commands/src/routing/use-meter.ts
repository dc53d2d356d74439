/**
 * Measures one `slower` use (`multi-slot-use.ts`): which keys it locks, and how near it would come to the limits of a
 * command across slots. Sizes are measured only while they can still affect automatic sharding.
 */
import type { Collection } from '@torc/collections/collection';
import { PagedString } from '@torc/collections/types/paged-string';
import { keyIdOf } from '@torc/node/usage/busiest-key';
import type { KeyBytes } from '@torc/node/usage/key-prefix';
import type { MultiSlotUsageRecord } from '@torc/node/usage/multi-slot-usage-record';
import { MAX_PEAKS } from '@torc/node/usage/usage-peaks';
import type { CommandArgs } from '../args.ts';

/** The size of a collection with more pages is extrapolated from this many. */
const SAMPLED_PAGES = 6;

export class UseMeter {
  readonly #record: MultiSlotUsageRecord;
  readonly #db: number;
  readonly #weight: number;
  /** Stops growing once it exceeds `MAX_PEAKS.keys`. */
  readonly #keyIds = new Set<number>();
  #inputBytes = 0;

  /** Returns `undefined` if the database's latest use need not be measured. */
  static of(record: MultiSlotUsageRecord, db: number): UseMeter | undefined {
    return record.sampleWeight(db) > 0 ? new UseMeter(record, db) : undefined;
  }

  private constructor(record: MultiSlotUsageRecord, db: number) {
    this.#record = record;
    this.#db = db;
    this.#weight = record.sampleWeight(db);
  }

  /** Locks across slots are exclusive, so a key counts even if it is only read, watched or declared. */
  addKey(key: KeyBytes): void {
    if (this.#keyIds.size > MAX_PEAKS.keys) return;
    const id = keyIdOf(key);
    if (this.#keyIds.has(id)) return;
    this.#keyIds.add(id);
    this.#record.noteKey(this.#db, key, id, this.#weight);
    this.reach(0);
  }

  /** `keys` has the indexes of the key arguments. */
  addArguments({ bytes, count, starts, ends }: CommandArgs, keys: readonly number[]): void {
    for (const arg of keys) this.addKey({ bytes, start: starts[arg] as number, end: ends[arg] as number });
    let sizeBytes = 0;
    for (let arg = 0; arg < count; arg += 1) sizeBytes += (ends[arg] as number) - (starts[arg] as number);
    this.reach(sizeBytes);
  }

  /** Adds a value that the use reads whole. */
  addInput(sizeBytes: number): void {
    this.#inputBytes += sizeBytes;
    this.reach(this.#inputBytes);
  }

  /** Like `addInput`. It may throw as any read of a page does. */
  addCollection(collection: Collection): void {
    if (this.#record.needsSizes(this.#db)) this.addInput(estimatedBytes(collection));
  }

  /** Reports another total of the use, such as that of its writes or its replies. */
  reach(sizeBytes: number): void {
    this.#record.noteSize(this.#db, this.#keyIds.size, sizeBytes);
  }
}

function estimatedBytes(collection: Collection): number {
  const { head } = collection;
  if (head.hasPageMap) return new PagedString(collection).storedBytes;
  const headBytes = head.content().length;
  if (head.identity === undefined) return headBytes;
  let [pageCount, pageBytes] = [0, 0];
  for (const number of collection.pages()) {
    pageBytes += head.readPage(number).length;
    pageCount += 1;
    if (pageCount < SAMPLED_PAGES) continue;
    // Page numbers are never reused, so the entries give the better bound after many removals.
    const allPages = Math.max(pageCount, Math.min(head.nextPage, head.treeCount * collection.tree(0).count));
    return headBytes + Math.round((pageBytes / pageCount) * allPages);
  }
  return headBytes + pageBytes;
}
