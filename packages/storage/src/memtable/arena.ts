/**
 * Bytes for entries: chunks of 1 MiB, filled from the front, never moved and never freed one by one.
 *
 * A place is one u32 (`ref`): chunk number << 17 | offset / 8. Ref 0 means nothing. An entry larger than half a chunk gets
 * a chunk of its own.
 */
import { assert } from '@torc/base/assert';
import { CHUNK_BYTES, ChunkPool } from './chunk-pool.ts';

const ALIGNMENT_BITS = 3;
export const ENTRY_ALIGNMENT: number = 1 << ALIGNMENT_BITS;

const OFFSET_BITS = 17;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const MAX_CHUNKS = 1 << (32 - OFFSET_BITS);

/** A line of the processor's cache. */
const LINE_BYTES = 64;

export class Arena {
  readonly #pool: ChunkPool;
  readonly #chunks: Uint8Array<SharedArrayBuffer>[] = [];
  /** The same bytes: one load for a number, where bytes take four. */
  readonly #words: DataView[] = [];
  readonly #filled: number[] = [];
  #current = -1;
  #cursor = CHUNK_BYTES;
  #usedBytes = 0;
  #heldBytes = 0;

  constructor(pool: ChunkPool) {
    this.#pool = pool;
  }

  /** Bytes taken from the runtime. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Bytes given out, padding included. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Room for `length` bytes; returns the ref. The bytes are not cleared. */
  allocate(length: number): number {
    const padded = paddedBytes(length);
    this.#usedBytes += padded;
    if (padded > CHUNK_BYTES / 2) return this.#allocateAlone(padded);
    if (this.#cursor + padded > CHUNK_BYTES) this.#beginChunk();
    const offset = this.#cursor;
    this.#cursor += padded;
    return refOf(this.#current, offset);
  }

  bytesOf(ref: number): Uint8Array {
    return this.#chunks[ref >>> OFFSET_BITS] as Uint8Array;
  }

  wordsOf(ref: number): DataView {
    return this.#words[ref >>> OFFSET_BITS] as DataView;
  }

  /** Every chunk with how far it is filled; the first entry of each is at `FIRST_OFFSET`. */
  get chunks(): readonly Uint8Array<SharedArrayBuffer>[] {
    return this.#chunks;
  }

  filledBytes(chunk: number): number {
    return chunk === this.#current ? this.#cursor : (this.#filled[chunk] as number);
  }

  /** Gives the chunks back: nobody may hold a ref any more. */
  release(): void {
    this.#pool.give(this.#chunks);
    this.#chunks.length = 0;
    this.#words.length = 0;
    this.#filled.length = 0;
    this.#current = -1;
    this.#cursor = CHUNK_BYTES;
    this.#usedBytes = 0;
    this.#heldBytes = 0;
  }

  #allocateAlone(padded: number): number {
    const chunk = this.#addChunk(new Uint8Array(new SharedArrayBuffer(FIRST_OFFSET + padded)));
    this.#filled[chunk] = FIRST_OFFSET + padded;
    return refOf(chunk, FIRST_OFFSET);
  }

  #beginChunk(): void {
    if (this.#current >= 0) this.#filled[this.#current] = this.#cursor;
    this.#current = this.#addChunk(this.#pool.take());
    this.#cursor = FIRST_OFFSET;
  }

  #addChunk(bytes: Uint8Array<SharedArrayBuffer>): number {
    const chunk = this.#chunks.length;
    assert(chunk < MAX_CHUNKS, 'an arena addresses 32 GiB');
    this.#chunks.push(bytes);
    this.#words.push(new DataView(bytes.buffer));
    this.#heldBytes += bytes.length;
    return chunk;
  }
}

/**
 * Where the first entry of a chunk stands. Not at 0, so that no entry has ref 0; and since the runtime's memory begins 16 bytes behind what the
 * processor fetches at once, entries whose size is a multiple of 64 begin with such a line: a value of 100 bytes under a key of 16 has three, not four.
 */
export const FIRST_OFFSET = 48;

export function refOf(chunk: number, offset: number): number {
  return ((chunk << OFFSET_BITS) | (offset >>> ALIGNMENT_BITS)) >>> 0;
}

export function chunkOf(ref: number): number {
  return ref >>> OFFSET_BITS;
}

export function offsetOf(ref: number): number {
  return (ref & OFFSET_MASK) << ALIGNMENT_BITS;
}

/** Takes the bytes that `prefetch` loads, so that the compiler keeps the loads. */
const SINK = new Int32Array(1);

/** Brings three lines' worth of each entry into the processor's cache, which covers a value of a hundred bytes. */
export function prefetch(chunks: readonly Uint8Array[], refs: Int32Array, from: number, end: number): void {
  let seen = 0;
  for (let i = from; i < end; i += 1) {
    const ref = refs[i] as number;
    if (ref === 0) continue;
    const bytes = chunks[chunkOf(ref)] as Uint8Array;
    const at = Math.min(offsetOf(ref), CHUNK_BYTES - 3 * LINE_BYTES);
    seen ^= (bytes[at] as number) ^ (bytes[at + LINE_BYTES] as number);
    seen ^= (bytes[at + 2 * LINE_BYTES] as number) ^ (bytes[at + 3 * LINE_BYTES - 1] as number);
  }
  SINK[0] = seen;
}

export function paddedBytes(length: number): number {
  return (length + ENTRY_ALIGNMENT - 1) & -ENTRY_ALIGNMENT;
}
