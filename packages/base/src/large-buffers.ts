/**
 * A pool for the buffers that hold large values: client input, peer messages, log batches and table blocks.
 *
 * Copying 16 MiB into a new buffer causes 4,096 page faults, and takes ten times as long as copying it into a used one.
 * Discarded buffers also stay resident until V8's next full collection, and trigger such collections.
 *
 * 1. All layers of a thread share one pool, because a value passes through each of them, and few buffers are in use at
 *    once.
 * 2. `take` returns an array of exactly the requested length, although its underlying buffer may be larger.
 * 3. Spare buffers take at most `MAX_SPARE_BYTES`, and are freed after `IDLE_MS` without use.
 * 4. A returned buffer of 1.5 MiB or more is detached from its views. Code that wrongly keeps a view then fails, and
 *    cannot read or overwrite another client's bytes. This does not protect a buffer that the kernel is still using.
 * 5. Until `enable` is called, the pool only allocates and keeps nothing. The simulator and the main thread of an
 *    embedded node never call it.
 * 6. While a large input arrives, the buffers for its next copies are prefaulted. There are at most three of them, and
 *    each is released after one to two `IDLE_MS` without an input of its size.
 */
import { detachViews, freeBufferNow } from './bytes.ts';
import { PrefaultedBuffer } from './prefaulted-buffer.ts';

const MIB = 1024 * 1024;

/** Only arrays longer than this are reused. */
export const LARGE_BUFFER_BYTES: number = MIB / 2;

/** Extra room to request for a large buffer that may grow, so that a few more bytes do not cause another copy. */
export const LARGE_BUFFER_SLACK_BYTES: number = MIB / 4;

/** Three buffers for the largest value, which is enough to pass it from one layer to the next. */
const MAX_SPARE_BYTES = 54 * MIB;
const IDLE_MS = 2000;

/** Minimum input size for prefaulting. Smaller inputs cause too few page faults to stall the event loop. */
const MIN_PREFAULTED_BYTES = 4 * MIB;

/** A full garbage collection is forced once this much shared memory has been discarded. */
const COLLECT_BYTES = 32 * MIB;

/** It is also forced if large arrays outside the pool have raised the memory outside the heap by this much. */
const MAX_EXTERNAL_GROWTH_BYTES = 48 * MIB;
const MIN_WATCHED_BYTES = 2 * MIB;

export interface LargeBufferHost {
  /** Calls `callback` once after the delay. The timer must not keep the process alive. */
  setTimer(delayMs: number, callback: () => void): void;
  /** Runs a full garbage collection of this thread. */
  collectGarbage(): void;
  /** The size of this thread's array buffers, including garbage. */
  externalBytes(): number;
}

export class LargeBufferPool {
  readonly #spare = new SpareBuffers<ArrayBuffer>();
  /** The number of holders of each buffer that is in use. */
  readonly #lent = new WeakMap<ArrayBufferLike, number>();
  readonly #nextPooled = new PrefaultedBuffer<ArrayBuffer>();
  readonly #nextUnpooled = new PrefaultedBuffer<ArrayBuffer>();
  readonly #nextShared = new PrefaultedBuffer<SharedArrayBuffer>();
  #host: LargeBufferHost | undefined;
  #isReviewScheduled = false;
  #wasUsed = false;
  #discardedSharedBytes = 0;
  /** The lowest value of `externalBytes` since the last forced collection. */
  #baseExternalBytes = Number.POSITIVE_INFINITY;
  #isCollectionSet = false;

  get spareBytes(): number {
    return this.#spare.bytes;
  }

  enable(host: LargeBufferHost): void {
    this.#host = host;
  }

  /** Returns an array of `length` bytes with arbitrary contents. Calling `give` for it is optional. */
  take(length: number): Uint8Array {
    return this.#take(length, 0);
  }

  /**
   * Like `take`, for an array that is filled over many event-loop turns, which spreads the page faults of new memory.
   * The last suitable spare buffer is left to work that must fill it within one turn.
   */
  takeForInput(length: number): Uint8Array {
    return this.#take(length, 1);
  }

  #take(length: number, reservedCount: number): Uint8Array {
    if (length <= LARGE_BUFFER_BYTES || this.#host === undefined) return new Uint8Array(length);
    const buffer =
      this.#spare.take(length, reservedCount) ??
      (reservedCount === 0 ? this.#nextPooled.take(length) : undefined) ??
      new ArrayBuffer(largeBufferCapacity(length));
    this.#lent.set(buffer, 1);
    this.#wasUsed = true;
    return new Uint8Array(buffer, 0, length);
  }

  /**
   * Adds a holder to an array from `take`, or to a large view of it. The buffer is reused only when every holder has
   * called `give`. Returns false for any other array.
   */
  retain(bytes: Uint8Array): boolean {
    const holders = this.#holdersOf(bytes);
    if (holders > 0) this.#lent.set(bytes.buffer, holders + 1);
    return holders > 0;
  }

  /**
   * Leaves a buffer that is in use to the garbage collector, so that views of it stay valid after its holders have
   * called `give`. Returns false for an array that is not from the pool.
   */
  removeFromPool(bytes: Uint8Array): boolean {
    if (this.#holdersOf(bytes) === 0) return false;
    this.#watchGarbage(bytes.length);
    return this.#lent.delete(bytes.buffer);
  }

  /** Whether the array has more than one holder. It must not be overwritten meanwhile. */
  isShared(bytes: Uint8Array): boolean {
    return this.#holdersOf(bytes) > 1;
  }

  /**
   * Takes an array back. Neither it nor any view of its buffer may be used afterwards. An array that did not come from
   * the pool is ignored.
   */
  give(bytes: Uint8Array): void {
    const holders = this.#holdersOf(bytes);
    if (holders > 1) this.#lent.set(bytes.buffer, holders - 1);
    if (holders !== 1) return;
    this.#lent.delete(bytes.buffer);
    this.#spare.add(detachViews(bytes.buffer as ArrayBuffer));
    this.#trimSpare();
    this.#scheduleReview();
  }

  /** Returns a zeroed array that is left to the garbage collector. */
  allocateUnpooled(length: number): Uint8Array {
    this.#watchGarbage(length);
    const prefaulted = length > LARGE_BUFFER_BYTES ? this.#nextUnpooled.take(length) : undefined;
    return prefaulted === undefined ? new Uint8Array(length) : new Uint8Array(prefaulted, 0, length);
  }

  /** Returns zeroed shared memory of at least `length` bytes. */
  allocateShared(length: number): SharedArrayBuffer {
    return this.#nextShared.take(length) ?? new SharedArrayBuffer(length);
  }

  /**
   * Call when `receivedBytes` more of an input of about `length` bytes have arrived. A value is copied to a memtable's
   * shared memory and to a pooled log batch, or to an unpooled request and a pooled message if it is forwarded.
   */
  prefault(length: number, receivedBytes: number, source: 'client' | 'peer'): void {
    if (length < MIN_PREFAULTED_BYTES || this.#host === undefined) return;
    const [pooled, unpooled, shared] = [this.#nextPooled, this.#nextUnpooled, this.#nextShared];
    const neededBytes = length + LARGE_BUFFER_SLACK_BYTES;
    const capacity = largeBufferCapacity(neededBytes);
    // A buffer of another size stays until it is idle. Otherwise two concurrent inputs would allocate with every chunk.
    if (pooled.capacity === 0 && !this.#spare.has(neededBytes)) pooled.replace(new ArrayBuffer(capacity));
    if (unpooled.capacity === 0 && source === 'client') unpooled.replace(new ArrayBuffer(length));
    if (shared.capacity === 0) shared.replace(new SharedArrayBuffer(capacity));
    for (const buffer of [pooled, unpooled, shared]) buffer.advance(length, receivedBytes);
    this.#trimSpare();
    this.#scheduleReview();
    this.#wasUsed = true;
  }

  /**
   * Reports shared memory that this thread no longer uses. V8 does not count shared memory when it decides to collect
   * garbage, so any amount of it could otherwise stay resident.
   */
  discardedShared(sizeBytes: number): void {
    this.#discardedSharedBytes += sizeBytes;
    if (this.#discardedSharedBytes >= COLLECT_BYTES) this.#collectSoon();
  }

  #holdersOf(bytes: Uint8Array): number {
    return bytes.length <= LARGE_BUFFER_BYTES ? 0 : (this.#lent.get(bytes.buffer) ?? 0);
  }

  /** V8 frees large arrays concurrently, and on a busy machine too late to keep the node within its memory bound. */
  #watchGarbage(length: number): void {
    if (length < MIN_WATCHED_BYTES || this.#host === undefined) return;
    const externalBytes = this.#host.externalBytes();
    this.#baseExternalBytes = Math.min(this.#baseExternalBytes, externalBytes);
    if (externalBytes - this.#baseExternalBytes >= MAX_EXTERNAL_GROWTH_BYTES) this.#collectSoon();
  }

  /** Collects in a later turn, because the caller may still hold a reference to the memory. */
  #collectSoon(): void {
    const host = this.#host;
    if (host === undefined || this.#isCollectionSet) return;
    this.#isCollectionSet = true;
    host.setTimer(0, () => {
      this.#isCollectionSet = false;
      this.#discardedSharedBytes = 0;
      host.collectGarbage();
      this.#baseExternalBytes = host.externalBytes();
    });
  }

  #scheduleReview(): void {
    if (this.#isReviewScheduled) return;
    this.#isReviewScheduled = true;
    this.#wasUsed = false;
    this.#host?.setTimer(IDLE_MS, () => {
      this.#isReviewScheduled = false;
      this.#freeIdlePrefaulted();
      if (this.#wasUsed) this.#scheduleReview();
      else this.#freeAbove(0);
    });
  }

  #freeIdlePrefaulted(): void {
    for (const next of [this.#nextPooled, this.#nextUnpooled]) {
      const buffer = next.takeIfIdle();
      if (buffer !== undefined) freeBufferNow(new Uint8Array(buffer));
    }
    this.discardedShared(this.#nextShared.takeIfIdle()?.byteLength ?? 0);
  }

  /** Prefaulted buffers count as spare ones, except for the shared one, which only a memtable can use. */
  #trimSpare(): void {
    this.#freeAbove(Math.max(0, MAX_SPARE_BYTES - this.#nextPooled.capacity - this.#nextUnpooled.capacity));
  }

  #freeAbove(limitBytes: number): void {
    while (this.#spare.bytes > limitBytes) freeBufferNow(new Uint8Array(this.#spare.takeOldest() as ArrayBuffer));
  }
}

/** Unused buffers of various sizes, oldest first. */
export class SpareBuffers<T extends ArrayBufferLike> {
  bytes = 0;
  readonly #buffers: T[] = [];

  add(buffer: T): void {
    this.#buffers.push(buffer);
    this.bytes += buffer.byteLength;
  }

  /**
   * Removes and returns the smallest buffer of at least `length` bytes. A buffer of more than twice that size is not
   * used, because memory limits count only the requested length. `reservedCount` suitable buffers must remain.
   */
  take(length: number, reservedCount = 0): T | undefined {
    let best = -1;
    let bestBytes = 2 * length;
    let suitableCount = 0;
    for (const [at, { byteLength }] of this.#buffers.entries()) {
      if (byteLength < length || byteLength > 2 * length) continue;
      suitableCount += 1;
      if (byteLength <= bestBytes) [best, bestBytes] = [at, byteLength];
    }
    return suitableCount > reservedCount ? this.#remove(best) : undefined;
  }

  has(length: number): boolean {
    return this.#buffers.some(({ byteLength }) => byteLength >= length && byteLength <= 2 * length);
  }

  takeOldest(): T | undefined {
    return this.#remove(0);
  }

  #remove(at: number): T | undefined {
    const [buffer] = this.#buffers.splice(at, 1);
    this.bytes -= buffer?.byteLength ?? 0;
    return buffer;
  }
}

export const largeBuffers: LargeBufferPool = new LargeBufferPool();

/** Rounds a length up to one of eight sizes per power of two, so that similar requests can share buffers. */
export function largeBufferCapacity(length: number): number {
  const step = 2 ** (28 - Math.clz32(length));
  return Math.ceil(length / step) * step;
}
