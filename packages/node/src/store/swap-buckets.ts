/**
 * Swaps the contents of two databases on a standalone node, by writing each value into the other database.
 *
 * 1. All reads and writes of the swap happen in one event-loop turn and one commit log batch. This makes the swap
 *    atomic, both for other commands and across a crash. It also limits the size of a swap, as it does for a
 *    transaction.
 * 2. The keys to swap are listed beforehand, while other commands keep running. The list has the keys of a durable
 *    snapshot, plus all keys written since that snapshot.
 */
import { ByteRange } from '@torc/base/byte-range';
import { Refusal } from '@torc/base/errors';
import { winningSiblingIsLive, winningSiblingValueLength } from '@torc/base/record/encoded-record';
import { type HeadType, PAGED_STRING, STRING, type ValueType } from '@torc/base/record/value-type';
import type { Collection } from '@torc/collections/collection';
import { copyPages } from '@torc/collections/copy';
import { PagedString } from '@torc/collections/types/paged-string';
import type { Engine } from '@torc/storage/engine';
import { EngineKey, keyRangeOfBucket } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { ExpiryClock } from '../time/expiry-clock.ts';
import type { RecordStore } from './record-store.ts';
import { RecordWalk } from './record-walk.ts';
import { ValueVersionToWrite, KeyReadResultView } from './views.ts';

/**
 * Maximum number of distinct keys in the two databases of a swap. `MAX_BYTES` limits the total size of their keys and
 * values. Both limits are published in `docs/reference/limits.md`.
 */
const MAX_KEYS = 65_536;
const MAX_BYTES = 64 * 1024 * 1024;

/** Records between yields to the event loop. */
const PAUSE_EVERY = 512;

interface SwapDeps {
  readonly engine: Engine;
  readonly recordStore: RecordStore;
  readonly clock: ExpiryClock;
}

type Pair<T> = readonly [T, T];

interface Value {
  readonly bytes: Uint8Array;
  readonly expiresAtMs: number;
  readonly type: ValueType;
  readonly collection: Collection | undefined;
}

/**
 * Swaps the contents of two databases. Resolves when the swap is durable. If it rejects with a `Refusal`, nothing was
 * swapped.
 */
export async function swapBuckets(deps: SwapDeps, buckets: Pair<number>, requireRunning: () => void): Promise<void> {
  const { engine, recordStore } = deps;
  const keys = new KeyPairs(buckets);
  // Sync pending writes before listing the keys. If an unsynced delete were rolled back later, its key would exist
  // again but be missing from the list.
  engine.commitOrThrow();
  recordStore.keyWrites.set('swap', (key) => keys.add(key));
  let batch: number;
  try {
    await listKeys(deps, buckets, keys, requireRunning);
    await engine.load(keys.all().flat(), new RecordView());
    requireRunning();
    batch = engine.withLoaded(() => exchange(deps, keys.all()));
  } finally {
    recordStore.keyWrites.set('swap', undefined);
  }
  if (!(await engine.whenDurable(batch))) throw new Refusal('disk-full', 'the disk is full: nothing was swapped');
}

async function listKeys(
  { engine, clock }: SwapDeps,
  buckets: Pair<number>,
  keys: KeyPairs,
  requireRunning: () => void,
): Promise<void> {
  const snapshot = engine.snapshots.take();
  try {
    let [records, liveBytes] = [0, 0];
    for (const bucket of buckets) {
      const walk = new RecordWalk(engine, snapshot, keyRangeOfBucket(bucket));
      for (let more = await walk.begin(); more; more = walk.nextNow() ?? (await walk.next())) {
        if (winningSiblingIsLive(walk.recordBytes, walk.recordStart, clock.wallMs())) {
          keys.add(walk.key);
          liveBytes += winningSiblingValueLength(walk.recordBytes, walk.recordStart);
        }
        if (keys.isOverLimit || liveBytes > MAX_BYTES) throw tooLarge();
        records += 1;
        if (records % PAUSE_EVERY === 0) await engine.pause();
        requireRunning();
      }
    }
  } finally {
    snapshot.close();
  }
}

/**
 * Reads and validates the values of all keys in both databases, then writes each value to the other database. Returns
 * the number of the log batch that must be durable before the swap is acknowledged.
 */
function exchange({ engine, recordStore }: SwapDeps, pairs: readonly Pair<EngineKey>[]): number {
  const [view, next] = [new KeyReadResultView(), new ValueVersionToWrite()];
  let [bytes, pendingBatch] = [0, 0];
  const read = (key: EngineKey): Value | undefined => {
    const isLive = recordStore.read(key, view);
    pendingBatch = Math.max(pendingBatch, view.pendingBatch);
    if (!isLive) return undefined;
    const [keyBytes, valueBytes] = [key.end - key.start, view.valueEnd - view.valueStart];
    recordStore.requireSizes(keyBytes, valueBytes, valueBytes);
    bytes += keyBytes + valueBytes;
    if (bytes > MAX_BYTES) throw tooLarge();
    const { expiresAtMs, type } = view;
    const collection = type === STRING ? undefined : recordStore.collection(key, view);
    return { bytes: view.bytes.slice(view.valueStart, view.valueEnd), expiresAtMs, type, collection };
  };
  const write = (key: EngineKey, value: Value | undefined): void => {
    if (value === undefined) return writes.write(key, next.deletion());
    const { bytes: head, collection, expiresAtMs, type } = value;
    if (collection === undefined)
      return writes.write(key, next.value(head, 0, head.length, expiresAtMs).fromStored(head.length));
    if (type === PAGED_STRING && recordStore.keepsSiblings(key.bucket)) {
      const whole = new PagedString(collection).read();
      return writes.write(key, next.value(whole, 0, whole.length, expiresAtMs).fromStored(whole.length));
    }
    // Pages lie in the page bucket of their database, so they are copied. The write set limits their total size.
    const template = { type: type as HeadType, emptyHead: ByteRange.of(head), expiresAtMs };
    for (const steps = copyPages(collection, writes.newCollection(key, template)); steps.next().done !== true;);
  };
  recordStore.prepare();
  const writes = recordStore.writeSet();
  const found = pairs
    .map(([left, right]) => ({ left, right, leftValue: read(left), rightValue: read(right) }))
    .filter(({ leftValue, rightValue }) => (leftValue ?? rightValue) !== undefined);
  if (found.length === 0) return pendingBatch;
  engine.admit(false);
  for (const { left, right, leftValue, rightValue } of found) {
    write(left, rightValue);
    write(right, leftValue);
  }
  writes.apply();
  return engine.openBatch;
}

/**
 * Collects the distinct keys of the two databases being swapped. Each key is held as a pair: its storage engine key in
 * the first database, and in the second.
 */
class KeyPairs {
  readonly #buckets: Pair<number>;
  readonly #pairs = new Map<string, Pair<EngineKey>>();
  #bytes = 0;

  constructor(buckets: Pair<number>) {
    this.#buckets = buckets;
  }

  get isOverLimit(): boolean {
    return this.#pairs.size > MAX_KEYS || this.#bytes > MAX_BYTES;
  }

  /**
   * Adds a key if it belongs to one of the two databases being swapped. This must never throw, because it is called in
   * the middle of other clients' writes.
   */
  add({ bucket, bytes, start, end }: EngineKey): void {
    if (this.isOverLimit || !this.#buckets.includes(bucket)) return;
    const key = bytes.slice(start, end);
    const name = key.join();
    if (this.#pairs.has(name)) return;
    const [left, right] = this.#buckets;
    this.#pairs.set(name, [
      new EngineKey().pointAt(left, key, 0, key.length),
      new EngineKey().pointAt(right, key, 0, key.length),
    ]);
    this.#bytes += key.length;
  }

  all(): Pair<EngineKey>[] {
    if (this.isOverLimit) throw tooLarge();
    return [...this.#pairs.values()];
  }
}

function tooLarge(): Refusal {
  return new Refusal(
    'value-too-long',
    `the databases are too large to swap (at most ${MAX_KEYS} keys and ${MAX_BYTES} bytes in total); nothing was swapped: have the clients SELECT the other database instead`,
  );
}
