/**
 * A pool of memtable chunks, in shared memory so that workers can read them. Reuse avoids the page faults of new
 * chunks, and the memory that discarded chunks would occupy until they are collected.
 */
export const CHUNK_BYTES: number = 1024 * 1024;

export class ChunkPool {
  /** Reusable arrays for the memtables' hash tables (`MemtableHashTable`). */
  readonly spareTables: Uint32Array[] = [];
  readonly #spare: Uint8Array<SharedArrayBuffer>[] = [];
  readonly #keepChunks: number;

  /** `keepBytes` limits the total size of the free chunks that the pool keeps for reuse. */
  constructor(keepBytes = 0) {
    this.#keepChunks = Math.floor(keepBytes / CHUNK_BYTES);
  }

  /** Returns a chunk with arbitrary contents. */
  take(): Uint8Array<SharedArrayBuffer> {
    return this.#spare.pop() ?? new Uint8Array(new SharedArrayBuffer(CHUNK_BYTES));
  }

  /** Returns chunks that are no longer in use to the pool. Chunks of other sizes are discarded. */
  give(chunks: readonly Uint8Array<SharedArrayBuffer>[]): void {
    for (const chunk of chunks) {
      if (chunk.length === CHUNK_BYTES && this.#spare.length < this.#keepChunks) this.#spare.push(chunk);
    }
  }
}
