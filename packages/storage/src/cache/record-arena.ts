/**
 * The storage of the record cache: a queue of memory chunks, with entries appended to the newest chunk. An entry's
 * address is called a `ref`. It is a u32 computed as `(chunk number << 17) | (offset / 8)`, the same scheme as in the
 * memtable. Ref 0 means no entry.
 *
 * Entry layout, aligned to 8 bytes:
 *
 *     u32  length of the engine key
 *     u32  length of the record
 *     u32  hash of the key
 *     u32  reference bit: 1 if the entry was read since it was written or moved, else 0
 *     engine key, record
 */
import { copyBytes, equalBytes, readU32, dataViewOf, writeU32 } from '@torc/base/bytes';
import { type EngineKey, KEY_PREFIX_BYTES, writeKeyPrefix } from '../key.ts';

export const ENTRY_HEADER_BYTES = 16;
export const MAX_CHUNK_BYTES: number = 1024 * 1024;

const ALIGNMENT = 8;
const OFFSET_BITS = 17;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const MAX_CHUNKS = 1 << (32 - OFFSET_BITS);
const REFERENCED_AT = 12;
const NO_BYTES = new Uint8Array(0);

export class RecordArena {
  /** Indexed by chunk number. Unused numbers hold an empty array. */
  readonly #chunks: Uint8Array[] = [];
  /** A DataView of each chunk that has been lent since it was last reused. */
  readonly #lent: (DataView | undefined)[] = [];
  readonly #filled: number[] = [];
  readonly #unused: number[] = [];
  /** Chunk numbers, oldest first. The last is being filled. */
  readonly #order: number[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get chunks(): number {
    return this.#order.length;
  }

  get canAddChunk(): boolean {
    return this.#order.length < MAX_CHUNKS;
  }

  get oldestChunk(): number {
    return this.#order[0] as number;
  }

  chunkBytes(chunk: number): number {
    return (this.#chunks[chunk] as Uint8Array).length;
  }

  /** Whether the newest chunk has room for an entry of `length` bytes. */
  fits(length: number): boolean {
    const chunk = this.#order.at(-1);
    return chunk !== undefined && (this.#filled[chunk] as number) + length <= this.chunkBytes(chunk);
  }

  addChunk(bytes: number): void {
    const chunk = this.#unused.pop() ?? this.#chunks.length;
    this.#chunks[chunk] = new Uint8Array(bytes);
    this.#lent[chunk] = undefined;
    this.#filled[chunk] = firstOffset(chunk);
    this.#order.push(chunk);
    this.#bytes += bytes;
  }

  /** Frees the oldest chunk. The cache's index must no longer refer to any entry in it. */
  dropOldest(): void {
    const chunk = this.#order.shift() as number;
    this.#bytes -= this.chunkBytes(chunk);
    this.#chunks[chunk] = NO_BYTES;
    this.#lent[chunk] = undefined;
    this.#unused.push(chunk);
  }

  /** Returns a DataView of the entry's chunk. The records that are now in that memory will never be overwritten. */
  lend(ref: number): DataView {
    return (this.#lent[ref >>> OFFSET_BITS] ??= dataViewOf(this.bytesOf(ref)));
  }

  /** Prepares the oldest chunk for reuse. If it was lent, it moves to new memory, and its borrowers keep the old. */
  reclaimOldest(): void {
    const chunk = this.oldestChunk;
    if (this.#lent[chunk] === undefined) return;
    this.#chunks[chunk] = (this.#chunks[chunk] as Uint8Array).slice();
    this.#lent[chunk] = undefined;
  }

  /**
   * Reuses the oldest chunk as the newest one, to which entries are appended. The first `kept` bytes of its entries are
   * preserved.
   */
  recycleOldest(kept: number): void {
    const chunk = this.#order.shift() as number;
    this.#filled[chunk] = firstOffset(chunk) + kept;
    this.#order.push(chunk);
  }

  firstRef(chunk: number): number {
    return refOf(chunk, firstOffset(chunk));
  }

  /** Returns the ref just past the chunk's last entry. */
  endRef(chunk: number): number {
    return refOf(chunk, this.#filled[chunk] as number);
  }

  /** Appends an entry and returns its ref. The caller must have checked `fits`. */
  append(key: EngineKey, hash: number, record: Uint8Array, start: number, end: number): number {
    const chunk = this.#order.at(-1) as number;
    const at = this.#filled[chunk] as number;
    const bytes = this.#chunks[chunk] as Uint8Array;
    const keyBytes = KEY_PREFIX_BYTES + key.end - key.start;
    writeU32(bytes, at, keyBytes);
    writeU32(bytes, at + 4, end - start);
    writeU32(bytes, at + 8, hash);
    writeU32(bytes, at + REFERENCED_AT, 0);
    writeKeyPrefix(bytes, at + ENTRY_HEADER_BYTES, key.bucket, key.position);
    copyBytes(key.bytes, key.start, key.end, bytes, at + ENTRY_HEADER_BYTES + KEY_PREFIX_BYTES);
    copyBytes(record, start, end, bytes, at + ENTRY_HEADER_BYTES + keyBytes);
    this.#filled[chunk] = at + entryBytes(keyBytes, end - start);
    return refOf(chunk, at);
  }

  /** Moves an entry to a lower offset in its chunk and clears its reference bit. */
  moveDown(ref: number, to: number): void {
    const bytes = this.bytesOf(ref);
    const from = offsetOf(ref);
    bytes.copyWithin(offsetOf(to), from, from + this.entryBytesAt(ref));
    bytes[offsetOf(to) + REFERENCED_AT] = 0;
  }

  bytesOf(ref: number): Uint8Array {
    return this.#chunks[ref >>> OFFSET_BITS] as Uint8Array;
  }

  recordAt(ref: number): number {
    const at = offsetOf(ref);
    return at + ENTRY_HEADER_BYTES + readU32(this.bytesOf(ref), at);
  }

  recordEnd(ref: number): number {
    return this.recordAt(ref) + readU32(this.bytesOf(ref), offsetOf(ref) + 4);
  }

  hashOf(ref: number): number {
    return readU32(this.bytesOf(ref), offsetOf(ref) + 8);
  }

  /** Returns the entry's total size, including padding. */
  entryBytesAt(ref: number): number {
    const bytes = this.bytesOf(ref);
    const at = offsetOf(ref);
    return entryBytes(readU32(bytes, at), readU32(bytes, at + 4));
  }

  isReferenced(ref: number): boolean {
    return this.bytesOf(ref)[offsetOf(ref) + REFERENCED_AT] !== 0;
  }

  markReferenced(ref: number): void {
    this.bytesOf(ref)[offsetOf(ref) + REFERENCED_AT] = 1;
  }

  holds(ref: number, key: EngineKey): boolean {
    const bytes = this.bytesOf(ref);
    const at = offsetOf(ref);
    const keyAt = at + ENTRY_HEADER_BYTES;
    // A stored key consists of a database number, a hash of the user key, and the user key. Skip the hash when
    // comparing, because equal user keys have equal hashes.
    if ((((bytes[keyAt] as number) << 8) | (bytes[keyAt + 1] as number)) !== key.bucket) return false;
    const keyEnd = keyAt + readU32(bytes, at);
    return equalBytes(bytes, keyAt + KEY_PREFIX_BYTES, keyEnd, key.bytes, key.start, key.end);
  }
}

/** The size of an entry, padding included. */
export function entryBytes(keyBytes: number, recordBytes: number): number {
  return (ENTRY_HEADER_BYTES + keyBytes + recordBytes + ALIGNMENT - 1) & -ALIGNMENT;
}

/** Returns the address (`ref`) that lies `bytes` after the given address, in the same chunk. */
export function addBytesToArenaRef(ref: number, bytes: number): number {
  return ref + bytes / ALIGNMENT;
}

function refOf(chunk: number, offset: number): number {
  return chunk * (1 << OFFSET_BITS) + offset / ALIGNMENT;
}

function offsetOf(ref: number): number {
  return (ref & OFFSET_MASK) * ALIGNMENT;
}

/** Chunk 0 skips its first 8 bytes, so that no entry has ref 0. */
function firstOffset(chunk: number): number {
  return chunk === 0 ? ALIGNMENT : 0;
}
