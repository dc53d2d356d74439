/**
 * A pool of memtable chunks, in shared memory so that workers can read them. Reuse avoids the page faults of new
 * chunks, and the memory that discarded chunks would occupy until they are collected.
 *
 * Regular chunks have one size. A large entry has a chunk of its own. Both kinds share one limit, so spare chunks of
 * one kind are discarded when the load changes to the other.
 */
import { largeBufferCapacity, largeBuffers, SpareBuffers } from '@torc/base/large-buffers';

export const CHUNK_BYTES: number = 1024 * 1024;

/** Added to the pool's limit, because each of three memtables may overshoot by one 16 MiB entry, in an 18 MiB chunk. */
const OVERSHOOT_BYTES = 3 * 18 * CHUNK_BYTES;

export class ChunkPool {
  /** Reusable arrays for the memtables' hash tables (`MemtableHashTable`). */
  readonly spareTables: Uint32Array[] = [];
  readonly #spare: Uint8Array<SharedArrayBuffer>[] = [];
  readonly #spareLarge = new SpareBuffers<SharedArrayBuffer>();
  readonly #keepChunks: number;
  readonly #limitBytes: number;
  /** The size of all chunks that are spare or in use. */
  #totalBytes = 0;

  /** `keepBytes` limits the total size of the free chunks that the pool keeps for reuse. */
  constructor(keepBytes = 0) {
    this.#keepChunks = Math.floor(keepBytes / CHUNK_BYTES);
    this.#limitBytes = keepBytes === 0 ? 0 : keepBytes + OVERSHOOT_BYTES;
  }

  /** Returns a regular chunk with arbitrary contents. */
  take(): Uint8Array<SharedArrayBuffer> {
    return this.#spare.pop() ?? new Uint8Array(this.#allocate(CHUNK_BYTES));
  }

  /** Returns a chunk of `length` bytes with arbitrary contents, for one large entry. */
  takeLarge(length: number): Uint8Array<SharedArrayBuffer> {
    return new Uint8Array(this.#spareLarge.take(length) ?? this.#allocateLarge(length), 0, length);
  }

  /** Returns chunks that are no longer in use to the pool. */
  give(chunks: readonly Uint8Array<SharedArrayBuffer>[]): void {
    for (const chunk of chunks) {
      if (isLargeChunk(chunk.buffer)) this.#spareLarge.add(chunk.buffer);
      else if (this.#spare.length < this.#keepChunks) this.#spare.push(chunk);
      else this.#totalBytes -= CHUNK_BYTES;
    }
    this.#discardLarge();
  }

  #allocateLarge(length: number): SharedArrayBuffer {
    const capacity = largeBufferCapacity(length);
    while (this.#totalBytes + capacity > this.#limitBytes && this.#spare.pop() !== undefined)
      this.#discard(CHUNK_BYTES);
    // `isLargeChunk` distinguishes chunks by their size, so a large chunk must not have exactly the regular size.
    return this.#allocate(capacity === CHUNK_BYTES ? largeBufferCapacity(CHUNK_BYTES + 1) : capacity);
  }

  #allocate(sizeBytes: number): SharedArrayBuffer {
    const buffer = largeBuffers.allocateShared(sizeBytes);
    this.#totalBytes += buffer.byteLength;
    this.#discardLarge();
    return buffer;
  }

  #discardLarge(): void {
    while (this.#totalBytes > this.#limitBytes && this.#spareLarge.bytes > 0) {
      this.#discard((this.#spareLarge.takeOldest() as SharedArrayBuffer).byteLength);
    }
  }

  #discard(sizeBytes: number): void {
    this.#totalBytes -= sizeBytes;
    largeBuffers.discardedShared(sizeBytes);
  }
}

export function isLargeChunk({ byteLength }: SharedArrayBuffer): boolean {
  return byteLength !== CHUNK_BYTES;
}
