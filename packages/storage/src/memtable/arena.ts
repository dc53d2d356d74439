/**
 * A bump allocator for memtable entries, in chunks of 1 MiB. Entries are never moved or freed individually.
 *
 * An entry is addressed by a u32 `ref`, which is chunk number << 17 | offset / 8. Ref 0 means no entry. An entry larger
 * than half a chunk gets its own chunk.
 */
import { assert } from '@torc/base/assert';
import { CHUNK_BYTES, ChunkPool } from './chunk-pool.ts';

const ALIGNMENT_BITS = 3;
export const ENTRY_ALIGNMENT: number = 1 << ALIGNMENT_BITS;

const OFFSET_BITS = 17;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const MAX_CHUNKS = 1 << (32 - OFFSET_BITS);

/** Size of a CPU cache line. */
const LINE_BYTES = 64;

export class Arena {
  readonly #pool: ChunkPool;
  readonly #chunks: Uint8Array<SharedArrayBuffer>[] = [];
  /** DataViews of the chunks, which read a u32 with one load instead of four. */
  readonly #words: DataView[] = [];
  readonly #filled: number[] = [];
  #current = -1;
  #cursor = CHUNK_BYTES;
  #usedBytes = 0;
  #heldBytes = 0;
  #largestBytes = 0;

  constructor(pool: ChunkPool) {
    this.#pool = pool;
  }

  /** Total size of the chunks. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Bytes allocated to entries, including padding. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** The size of the largest entry that has its own chunk, or 0. */
  get largestBytes(): number {
    return this.#largestBytes;
  }

  /** Allocates `length` uninitialized bytes and returns their address in the arena (a ref). */
  allocate(length: number): number {
    const padded = roundUpToEntryAlignment(length);
    this.#usedBytes += padded;
    if (padded > CHUNK_BYTES / 2) return this.#allocateOwnChunk(padded);
    if (this.#cursor + padded > CHUNK_BYTES) this.#beginChunk();
    const offset = this.#cursor;
    this.#cursor += padded;
    return arenaRefOf(this.#current, offset);
  }

  bytesOf(ref: number): Uint8Array {
    return this.#chunks[ref >>> OFFSET_BITS] as Uint8Array;
  }

  wordsOf(ref: number): DataView {
    return this.#words[ref >>> OFFSET_BITS] as DataView;
  }

  /** All chunks. The entries of each lie between `FIRST_ENTRY_OFFSET` and `filledBytes`. */
  get chunks(): readonly Uint8Array<SharedArrayBuffer>[] {
    return this.#chunks;
  }

  filledBytes(chunk: number): number {
    return chunk === this.#current ? this.#cursor : (this.#filled[chunk] as number);
  }

  /** Returns the arena's memory chunks to the pool. All entry addresses (refs) become invalid. */
  release(): void {
    this.#pool.give(this.#chunks);
    this.#chunks.length = 0;
    this.#words.length = 0;
    this.#filled.length = 0;
    this.#current = -1;
    this.#cursor = CHUNK_BYTES;
    this.#usedBytes = 0;
    this.#heldBytes = 0;
    this.#largestBytes = 0;
  }

  #allocateOwnChunk(padded: number): number {
    const chunk = this.#addChunk(this.#pool.takeLarge(FIRST_ENTRY_OFFSET + padded));
    this.#largestBytes = Math.max(this.#largestBytes, padded);
    this.#filled[chunk] = FIRST_ENTRY_OFFSET + padded;
    return arenaRefOf(chunk, FIRST_ENTRY_OFFSET);
  }

  #beginChunk(): void {
    if (this.#current >= 0) this.#filled[this.#current] = this.#cursor;
    this.#current = this.#addChunk(this.#pool.take());
    this.#cursor = FIRST_ENTRY_OFFSET;
  }

  #addChunk(bytes: Uint8Array<SharedArrayBuffer>): number {
    const chunk = this.#chunks.length;
    assert(chunk < MAX_CHUNKS, 'a memtable must not exceed 32 GiB');
    this.#chunks.push(bytes);
    this.#words.push(new DataView(bytes.buffer));
    this.#heldBytes += bytes.length;
    return chunk;
  }
}

/**
 * Offset of the first entry in a memory chunk. It is nonzero so that no entry has address 0.
 *
 * The value 48 aligns the first entry with a 64-byte CPU cache line, because the buffers that the runtime allocates
 * start 16 bytes into a cache line. Later entries stay aligned if the entry sizes are multiples of 64. For example, an
 * entry with a 16-byte key and a 100-byte value then spans three cache lines instead of four.
 */
export const FIRST_ENTRY_OFFSET = 48;

export function arenaRefOf(chunk: number, offset: number): number {
  return ((chunk << OFFSET_BITS) | (offset >>> ALIGNMENT_BITS)) >>> 0;
}

export function chunkOfArenaRef(ref: number): number {
  return ref >>> OFFSET_BITS;
}

export function offsetOfArenaRef(ref: number): number {
  return (ref & OFFSET_MASK) << ALIGNMENT_BITS;
}

/**
 * A dummy variable. `prefetchEntries` reads memory only to bring it into the CPU cache, and stores the result here so
 * that the compiler does not optimize those reads away.
 */
const SINK = new Int32Array(1);

/** Prefetches the first three CPU cache lines of each entry, which cover an entry with a 100-byte value. */
export function prefetchEntries(chunks: readonly Uint8Array[], refs: Int32Array, from: number, end: number): void {
  let seen = 0;
  for (let i = from; i < end; i += 1) {
    const ref = refs[i] as number;
    if (ref === 0) continue;
    const bytes = chunks[chunkOfArenaRef(ref)] as Uint8Array;
    const at = Math.min(offsetOfArenaRef(ref), CHUNK_BYTES - 3 * LINE_BYTES);
    seen ^= (bytes[at] as number) ^ (bytes[at + LINE_BYTES] as number);
    seen ^= (bytes[at + 2 * LINE_BYTES] as number) ^ (bytes[at + 3 * LINE_BYTES - 1] as number);
  }
  SINK[0] = seen;
}

/** Like `prefetchEntries`, for only the first bytes of each entry, which hold a short key and its record's header. */
export function prefetchHeaders(chunks: readonly Uint8Array[], refs: Uint32Array, from: number, end: number): void {
  let seen = 0;
  for (let i = from; i < end; i += 1) {
    const ref = refs[i] as number;
    const bytes = chunks[chunkOfArenaRef(ref)] as Uint8Array;
    const at = Math.min(offsetOfArenaRef(ref), CHUNK_BYTES - LINE_BYTES);
    seen ^= (bytes[at] as number) ^ (bytes[at + LINE_BYTES - 1] as number);
  }
  SINK[0] = seen;
}

export function roundUpToEntryAlignment(length: number): number {
  return (length + ENTRY_ALIGNMENT - 1) & -ENTRY_ALIGNMENT;
}
