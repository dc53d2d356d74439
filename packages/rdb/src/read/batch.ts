/** Collects the items of a collection into events of limited size. */
import type { CollectionItemsEvent, UnsupportedDataOmittedEvent } from '../events.ts';

/** A parser for the content of a collection. It yields `undefined` while it waits for input. */
export type CollectionParser = Generator<CollectionItemsEvent | UnsupportedDataOmittedEvent | undefined, void, void>;

const MAX_ITEMS = 1024;
const MAX_BYTES: number = 1024 * 1024;

export class CollectionItemBatch<Item> {
  readonly #eventOf: (items: readonly Item[]) => CollectionItemsEvent;
  #items: Item[] = [];
  #sizeBytes = 0;

  constructor(eventOf: (items: readonly Item[]) => CollectionItemsEvent) {
    this.#eventOf = eventOf;
  }

  /** Returns whether the batch is now full. */
  add(item: Item, sizeBytes: number): boolean {
    this.#sizeBytes += sizeBytes;
    return this.#items.push(item) >= MAX_ITEMS || this.#sizeBytes > MAX_BYTES;
  }

  /** Emits the items, if there are any. */
  *flush(): CollectionParser {
    if (this.#items.length === 0) return;
    const event = this.#eventOf(this.#items);
    this.#items = [];
    this.#sizeBytes = 0;
    yield event;
  }
}

/** Splits items into batches, with the same limits on count and size as `CollectionItemBatch`. */
export function* batchesOf<Item>(items: Iterable<Item>, sizeOf: (item: Item) => number): Generator<readonly Item[]> {
  let batch: Item[] = [];
  let sizeBytes = 0;
  for (const item of items) {
    sizeBytes += sizeOf(item);
    if (batch.push(item) < MAX_ITEMS && sizeBytes <= MAX_BYTES) continue;
    yield batch;
    [batch, sizeBytes] = [[], 0];
  }
  if (batch.length > 0) yield batch;
}
