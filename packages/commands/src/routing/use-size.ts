/**
 * Estimates how near one `slower` use (`multi-slot-use.ts`) would come to the limits of a command across slots. A
 * database's uses are measured only while they are rare and small, which bounds the cost.
 */
import { hash32 } from '@torc/base/hash';
import type { Collection } from '@torc/collections/collection';
import { PagedString } from '@torc/collections/types/paged-string';
import type { MultiSlotUsageRecord } from '@torc/node/databases/multi-slot-usage-record';
import type { CommandArgs } from '../args.ts';

/** The size of a collection with more pages is extrapolated from this many. */
const SAMPLED_PAGES = 6;

export class UseSize {
  readonly #record: MultiSlotUsageRecord;
  readonly #db: number;
  readonly #keyHashes = new Set<number>();
  #inputBytes = 0;

  /** Returns `undefined` if the size of the database's uses no longer matters. */
  static of(record: MultiSlotUsageRecord, db: number): UseSize | undefined {
    return record.needsSizes(db) ? new UseSize(record, db) : undefined;
  }

  private constructor(record: MultiSlotUsageRecord, db: number) {
    this.#record = record;
    this.#db = db;
  }

  addKey(bytes: Uint8Array, start: number, end: number): void {
    if (!this.#record.needsSizes(this.#db)) return;
    this.#keyHashes.add(hash32(bytes, start, end, 0));
    this.reach(0);
  }

  /** `keys` has the indexes of the key arguments. */
  addArguments({ bytes, count, starts, ends }: CommandArgs, keys: readonly number[]): void {
    for (const arg of keys) this.addKey(bytes, starts[arg] as number, ends[arg] as number);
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
    this.#record.noteSize(this.#db, this.#keyHashes.size, sizeBytes);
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
