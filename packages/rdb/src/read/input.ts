/**
 * The bytes that a reader has received, and the format's lengths, strings and times within them. Parsers are generators
 * that yield `undefined` while they wait for input. Hot loops first call a `try…` method, which needs no generator.
 *
 * 1. A buffer is never overwritten, so views of it stay valid.
 * 2. Only decompression allocates by a declared length, and at most `maxStringBytes`. Longer strings are skipped as
 *    they arrive.
 */
import { concatBytes, readF64, readU16, readU32, readU32BigEndian } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { Crc64 } from '../encodings/crc64.ts';
import { decompressLzf } from '../encodings/lzf.ts';
import { itemAsBytes } from '../encodings/packed-item.ts';
import { LENGTH_ENCODING_PREFIX } from '../format.ts';

/** A parser that emits no events. */
export type ResumableParser<Result> = Generator<undefined, Result, void>;

/** Replaces a string that is too long. Compare by identity. */
export const OVERSIZED_STRING_SENTINEL: Uint8Array = new Uint8Array(0);

export const DEFAULT_MAX_STRING_BYTES: number = 32 * 1024 * 1024;

const TWO_32 = 4294967296;

export class RdbInput {
  /** Describes the first part of the current key that exceeded a limit. The key's parser resets it. */
  excess: string | undefined;
  readonly #maxStringBytes: number;
  readonly #checksum = new Crc64();
  #bytes: Uint8Array = new Uint8Array(0);
  #at = 0;
  /** The number of bytes before `#bytes`. The checksum covers exactly these. */
  #droppedBytes = 0;
  /** The chunks after `#bytes`. */
  #queue: Uint8Array[] = [];
  #queuedBytes = 0;
  /** The remainder of the oversized string that is being skipped. */
  #skipBytes: number | undefined;

  constructor(maxStringBytes: number) {
    this.#maxStringBytes = maxStringBytes;
  }

  /** The number of bytes consumed. */
  get offset(): number {
    return this.#droppedBytes + this.#at;
  }

  get unreadBytes(): number {
    return this.#bytes.length - this.#at + this.#queuedBytes;
  }

  push(chunk: Uint8Array): void {
    // A plain view, because a subclass such as Node's Buffer has a slower `subarray` and a `slice` that does not copy.
    this.#queue.push(new Uint8Array(chunk.buffer, chunk.byteOffset, chunk.length));
    this.#queuedBytes += chunk.length;
  }

  /** Returns the checksum of the bytes consumed so far. */
  checksum(): Uint8Array {
    this.#dropConsumed();
    return this.#checksum.digest();
  }

  tryByte(): number | undefined {
    return this.#has(1) ? this.#bytes[this.#at++] : undefined;
  }

  *byte(): ResumableParser<number> {
    while (!this.#has(1)) yield;
    return this.#bytes[this.#at++] as number;
  }

  *raw(sizeBytes: number): ResumableParser<Uint8Array> {
    while (!this.#has(sizeBytes)) yield;
    return this.#take(0, sizeBytes);
  }

  /** Discards bytes as they arrive. */
  *skipRaw(sizeBytes: number): ResumableParser<void> {
    for (let leftBytes = this.#discard(sizeBytes); leftBytes > 0; leftBytes = this.#discard(leftBytes)) yield;
  }

  /** Reads a signed 64-bit time, and limits it to the safe integers. */
  *timeMs(): ResumableParser<number> {
    while (!this.#has(8)) yield;
    const timeMs = readU32(this.#bytes, this.#at) + (readU32(this.#bytes, this.#at + 4) | 0) * TWO_32;
    this.#at += 8;
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(timeMs, Number.MAX_SAFE_INTEGER));
  }

  *double(): ResumableParser<number> {
    while (!this.#has(8)) yield;
    this.#at += 8;
    return readF64(this.#bytes, this.#at - 8);
  }

  /** The result is rounded above 2^53. */
  *length(): ResumableParser<number> {
    while (this.#lengthEnd(0) === undefined) yield;
    const length = this.#lengthAt(0);
    this.#at += this.#lengthEnd(0) as number;
    return length;
  }

  /** Reads a length with all its 64 bits. */
  *u64(): ResumableParser<bigint> {
    while (!this.#has(1)) yield;
    if (this.#bytes[this.#at] !== LENGTH_ENCODING_PREFIX.length64) return BigInt(yield* this.length());
    return readU64BigEndian(yield* this.raw(9), 1);
  }

  *string(): ResumableParser<Uint8Array> {
    for (;;) {
      const string = this.tryString();
      if (string !== undefined) return string;
      yield;
    }
  }

  /** After `undefined`, the next read must be a string again. */
  tryString(): Uint8Array | undefined {
    if (this.#skipBytes !== undefined) return this.#skip(this.#skipBytes);
    if (!this.#has(1)) return undefined;
    const first = this.#bytes[this.#at] as number;
    if (first === LENGTH_ENCODING_PREFIX.lzf) return this.#compressedString();
    if (first >= LENGTH_ENCODING_PREFIX.int8 && first <= LENGTH_ENCODING_PREFIX.int32)
      return this.#integerString(1 << (first - LENGTH_ENCODING_PREFIX.int8));
    const start = this.#lengthEnd(0);
    if (start === undefined) return undefined;
    const sizeBytes = this.#lengthAt(0);
    if (sizeBytes > this.#maxStringBytes) return this.#skipOversized(start + sizeBytes, sizeBytes);
    return this.#has(start + sizeBytes) ? this.#take(start, sizeBytes) : undefined;
  }

  #integerString(sizeBytes: number): Uint8Array | undefined {
    if (!this.#has(1 + sizeBytes)) return undefined;
    const at = this.#at + 1;
    this.#at = at + sizeBytes;
    if (sizeBytes === 1) return itemAsBytes(((this.#bytes[at] as number) << 24) >> 24);
    return itemAsBytes(sizeBytes === 2 ? (readU16(this.#bytes, at) << 16) >> 16 : readU32(this.#bytes, at) | 0);
  }

  /** The prefix is followed by the block's size, the string's size, and the block. */
  #compressedString(): Uint8Array | undefined {
    const sizeAt = this.#lengthEnd(1);
    const start = sizeAt === undefined ? undefined : this.#lengthEnd(sizeAt);
    if (sizeAt === undefined || start === undefined) return undefined;
    const blockBytes = this.#lengthAt(1);
    const sizeBytes = this.#lengthAt(sizeAt);
    const largerBytes = Math.max(blockBytes, sizeBytes);
    if (largerBytes > this.#maxStringBytes) return this.#skipOversized(start + blockBytes, largerBytes);
    return this.#has(start + blockBytes) ? decompressLzf(this.#take(start, blockBytes), sizeBytes) : undefined;
  }

  #skipOversized(storedBytes: number, sizeBytes: number): Uint8Array | undefined {
    this.excess ??= `a string of ${sizeBytes} bytes`;
    return this.#skip(storedBytes);
  }

  #skip(sizeBytes: number): Uint8Array | undefined {
    const leftBytes = this.#discard(sizeBytes);
    this.#skipBytes = leftBytes > 0 ? leftBytes : undefined;
    return leftBytes > 0 ? undefined : OVERSIZED_STRING_SENTINEL;
  }

  /** Returns the number of bytes that have not arrived yet. */
  #discard(sizeBytes: number): number {
    let leftBytes = sizeBytes;
    while (leftBytes > 0 && this.#has(1)) {
      const stepBytes = Math.min(leftBytes, this.#bytes.length - this.#at);
      this.#at += stepBytes;
      leftBytes -= stepBytes;
    }
    return leftBytes;
  }

  /** Returns the end of the length at `offset`, once it has arrived. Both are relative to the current position. */
  #lengthEnd(offset: number): number | undefined {
    if (!this.#has(offset + 1)) return undefined;
    const first = this.#bytes[this.#at + offset] as number;
    if (first < LENGTH_ENCODING_PREFIX.length14) return offset + 1;
    if (first > LENGTH_ENCODING_PREFIX.length64) throw new CodecError(`a length has the unknown encoding ${first}`);
    const end =
      offset + (first < LENGTH_ENCODING_PREFIX.length32 ? 2 : first === LENGTH_ENCODING_PREFIX.length32 ? 5 : 9);
    return this.#has(end) ? end : undefined;
  }

  #lengthAt(offset: number): number {
    const bytes = this.#bytes;
    const at = this.#at + offset;
    const first = bytes[at] as number;
    if (first < LENGTH_ENCODING_PREFIX.length14) return first;
    if (first < LENGTH_ENCODING_PREFIX.length32) return ((first & 0x3f) << 8) | (bytes[at + 1] as number);
    const word = readU32BigEndian(bytes, at + 1);
    return first === LENGTH_ENCODING_PREFIX.length32 ? word : word * TWO_32 + readU32BigEndian(bytes, at + 5);
  }

  #take(offset: number, sizeBytes: number): Uint8Array {
    const start = this.#at + offset;
    this.#at = start + sizeBytes;
    return this.#bytes.subarray(start, this.#at);
  }

  /** Returns whether the next `sizeBytes` bytes have arrived, and makes them contiguous if so. */
  #has(sizeBytes: number): boolean {
    if (this.#at + sizeBytes <= this.#bytes.length) return true;
    if (this.unreadBytes < sizeBytes) return false;
    this.#dropConsumed();
    const chunks = this.#bytes.length === 0 ? this.#queue : [this.#bytes, ...this.#queue];
    this.#bytes = chunks.length === 1 ? (chunks[0] as Uint8Array) : concatBytes(chunks);
    this.#queue = [];
    this.#queuedBytes = 0;
    return true;
  }

  #dropConsumed(): void {
    this.#checksum.update(this.#bytes, 0, this.#at);
    this.#droppedBytes += this.#at;
    this.#bytes = this.#bytes.subarray(this.#at);
    this.#at = 0;
  }
}

export function readU64BigEndian(bytes: Uint8Array, at: number): bigint {
  return (BigInt(readU32BigEndian(bytes, at)) << 32n) | BigInt(readU32BigEndian(bytes, at + 4));
}
