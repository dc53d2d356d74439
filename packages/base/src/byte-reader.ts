/**
 * A bounds-checked cursor over an encoded message or document. A read past the end throws a `CodecError` before any
 * memory is allocated, so a corrupt length cannot cause a large allocation.
 */
import { ByteRange } from './byte-range.ts';
import { dataViewOf, readF64, readU16, readU32, readU53 } from './bytes.ts';
import { CodecError } from './errors.ts';

/** Maximum size of a varint that holds a safe integer. */
export const MAX_VARINT_BYTES = 8;

export class ByteReader {
  protected readonly bytes: Uint8Array;
  /** Name of the input, for error messages. */
  readonly #what: string;
  readonly #start: number;
  readonly #end: number;
  #at: number;
  #words: DataView | undefined;

  constructor(what: string, bytes: Uint8Array, start = 0, end: number = bytes.length) {
    this.#what = what;
    this.bytes = bytes;
    this.#start = start;
    this.#end = end;
    this.#at = start;
  }

  get at(): number {
    return this.#at;
  }

  get isDone(): boolean {
    return this.#at === this.#end;
  }

  /** Skips the next byte if it has this value. */
  accept(byte: number): boolean {
    const isNext = !this.isDone && this.bytes[this.#at] === byte;
    if (isNext) this.#at += 1;
    return isNext;
  }

  u8(): number {
    return this.bytes[this.take(1)] as number;
  }

  u16(): number {
    return readU16(this.bytes, this.take(2));
  }

  u32(): number {
    return readU32(this.bytes, this.take(4));
  }

  /** Reads a u64, which must be a safe integer. */
  u53(): number {
    const value = readU53(this.bytes, this.take(8));
    this.require(Number.isSafeInteger(value), 'integer exceeds 2^53 - 1');
    return value;
  }

  /** Reads a varint, which must be a safe integer in its shortest encoding. */
  varint(): number {
    const first = this.u8();
    return first < 0x80 ? first : this.#longVarint(first);
  }

  #longVarint(first: number): number {
    let value = first & 0x7f;
    let scale = 0x80;
    for (let count = 2; count <= MAX_VARINT_BYTES; count += 1) {
      const byte = this.u8();
      value += (byte & 0x7f) * scale;
      scale *= 0x80;
      if (byte > 0x7f) continue;
      this.require(byte > 0, 'a variable-length integer is not in its shortest form');
      this.require(value <= Number.MAX_SAFE_INTEGER, 'integer exceeds 2^53 - 1');
      return value;
    }
    throw this.error('varint is too long');
  }

  f64(): number {
    return readF64(this.bytes, this.take(8));
  }

  /** Reads one byte and returns the item of `list` that it selects. The first item has the number `first`. */
  choice<T>(list: readonly T[], what: string, first = 0): T {
    const index = this.u8();
    const found = list[index - first];
    if (found === undefined) throw this.error(`unknown ${what} ${index}`);
    return found;
  }

  /** Returns a view of the next `length` bytes, without copying them. */
  raw(length: number): Uint8Array {
    const at = this.take(length);
    return this.bytes.subarray(at, at + length);
  }

  /** Like `raw`, but cheaper if it is called many times. */
  range(length: number): ByteRange {
    const at = this.take(length);
    return new ByteRange(this.bytes, (this.#words ??= dataViewOf(this.bytes)), at, at + length);
  }

  /** Throws unless at least `length` bytes remain. */
  need(length: number): void {
    const left = this.#end - this.#at;
    if (length > left) throw this.error(`unexpected end of data: need ${length} bytes, have ${left}`);
  }

  /** Throws if unread bytes remain. */
  finish(): void {
    if (!this.isDone) throw this.error(`${this.#end - this.#at} unexpected trailing bytes`);
  }

  require(condition: boolean, what: string): asserts condition {
    if (!condition) throw this.error(what);
  }

  error(what: string): CodecError {
    return new CodecError(`${this.#what}, near byte ${this.#at - this.#start}: ${what}`);
  }

  /** Skips `length` bytes and returns the offset of the first. */
  take(length: number): number {
    this.need(length);
    const at = this.#at;
    this.#at = at + length;
    return at;
  }
}
