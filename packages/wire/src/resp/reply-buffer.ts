/**
 * Encodes a connection's replies into one growable byte array. The encoding is the same in RESP2 and RESP3, unless a
 * method's comment says otherwise.
 *
 * The array has a size limit. Writing a value that would exceed it throws `ReplyTooLong`. One-line replies, such as
 * statuses and errors, are exempt from the limit.
 */
import { BufferPool } from '@torc/base/buffer-pool';
import { ByteRange } from '@torc/base/byte-range';
import { asciiBytes, copyBytes, copyBetweenDataViews, dataViewOf, writeDigits, writeLatin1 } from '@torc/base/bytes';
import { LARGE_BUFFER_BYTES } from '@torc/base/large-buffers';
import { allocateSlabByteRange } from '@torc/base/slab';

/** Initial size. It is small because ten thousand mostly idle connections each have a buffer. */
const FIRST_BYTES = 2 * 1024;

/**
 * Maximum total size of one connection's buffered replies (`docs/reference/limits.md`). A reply with a single value
 * always fits, because a value is at most 16 MiB.
 */
export const MAX_REPLY_BYTES: number = 32 * 1024 * 1024;

/** A buffer that has grown beyond this size returns to the pool once it has been sent. */
const KEEP_BYTES = 32 * 1024;

const pool = new BufferPool(4 * 1024 * 1024);

const CR = 0x0d;
const LF = 0x0a;

const OK = asciiBytes('+OK\r\n');
const NULL2 = asciiBytes('$-1\r\n');
const NULL3 = asciiBytes('_\r\n');
const NULL_ARRAY2 = asciiBytes('*-1\r\n');

export type RespProtocol = 2 | 3;

/** A reply would exceed its size limit. The caller must discard the part that was already written. */
export class ReplyTooLong extends Error {
  override readonly name = 'ReplyTooLong';

  constructor(maxBytes: number) {
    super(`the reply exceeds the limit of ${maxBytes} bytes: request less data per command`);
  }
}

/** Strings and bytes are encoded as bulk strings. A plain object is encoded as a map, omitting `undefined` fields. */
export type ReplyValue =
  | null
  | number
  | string
  | Uint8Array
  | SimpleStringReply
  | ReplyValue[]
  | Set<ReplyValue>
  | Map<ReplyValue, ReplyValue>
  | { readonly [name: string]: ReplyValue | undefined };

export class SimpleStringReply {
  readonly text: string;

  constructor(text: string) {
    this.text = text;
  }
}

export class ReplyBuffer {
  bytes: Uint8Array = new Uint8Array(FIRST_BYTES);
  /** Offset of the next byte to write. */
  end = 0;
  protocol: RespProtocol = 2;
  /** The largest array that is kept for reuse once it is empty. */
  #keepBytes = KEEP_BYTES;
  /** A DataView of `bytes`, created on first use. */
  #words: DataView | undefined;
  readonly #maxBytes: number;

  constructor(maxBytes: number = MAX_REPLY_BYTES) {
    this.#maxBytes = maxBytes;
  }

  /** Discards the bytes from offset `end` on. Used to remove a partly written reply. */
  truncate(end: number): void {
    this.end = end;
  }

  ok(): void {
    this.raw(OK);
  }

  /** Writes a null, the reply for a missing value. */
  null(): void {
    this.raw(this.protocol === 3 ? NULL3 : NULL2);
  }

  /** Writes a null where an array is expected. */
  nullArray(): void {
    this.raw(this.protocol === 3 ? NULL3 : NULL_ARRAY2);
  }

  /** Writes a status line, which must be ASCII. */
  status(text: string): void {
    this.#line(0x2b, text);
  }

  /** Writes an error line: an upper-case code, then the message. Line breaks are replaced with spaces. */
  error(text: string): void {
    // Only the low byte of a character is written, and in a file name that could be a line break too.
    this.#line(0x2d, text.replace(/[\r\n]/g, ' ').replace(/[\u0100-\uffff]/g, '?'));
  }

  integer(value: number): void {
    this.reserve(24);
    this.#prefixed(0x3a, value);
  }

  /** Writes a 64-bit integer. Pass safe integers as numbers, which is faster. */
  int64(value: number | bigint): void {
    if (typeof value === 'number') return this.integer(value);
    this.#line(0x3a, value.toString());
  }

  /** Writes a bulk string. `words` is an optional DataView of `bytes`, which makes the copy faster. */
  bulk(bytes: Uint8Array, start: number, end: number, words?: DataView): void {
    const length = end - start;
    if (this.end + length + 24 > this.bytes.length) this.reserveValues(length + 24);
    this.#prefixed(0x24, length);
    if (words === undefined) copyBytes(bytes, start, end, this.bytes, this.end);
    else copyBetweenDataViews(words, start, end, this.#dataView(), this.end);
    this.end += length;
    this.#crlf();
  }

  text(text: string): void {
    const { length } = text;
    if (this.end + length + 24 > this.bytes.length) this.reserveValues(length + 24);
    this.#prefixed(0x24, length);
    for (let i = 0; i < length; i += 1) this.bytes[this.end + i] = text.charCodeAt(i) & 0x7f;
    this.end += length;
    this.#crlf();
  }

  /**
   * Writes a byte string (one character per byte) as a bulk string. With a three-letter `format`, it is a verbatim
   * string in RESP3.
   */
  byteString(text: string, format?: string): void {
    const isVerbatim = format !== undefined && this.protocol === 3;
    const whole = isVerbatim ? `${format}:${text}` : text;
    this.reserveValues(whole.length + 24);
    this.#prefixed(isVerbatim ? 0x3d : 0x24, whole.length);
    this.end = writeLatin1(this.bytes, this.end, whole);
    this.#crlf();
  }

  /** Writes a boolean, which is 1 or 0 in RESP2. */
  boolean(value: boolean): void {
    if (this.protocol === 3) this.#line(0x23, value ? 't' : 'f');
    else this.integer(value ? 1 : 0);
  }

  /** Writes a formatted floating-point number, which is a bulk string in RESP2. */
  double(text: string): void {
    if (this.protocol === 3) this.#line(0x2c, text);
    else this.byteString(text);
  }

  /** Like `double`, for a safe integer, without building a string. */
  wholeDouble(value: number): void {
    this.reserveValues(32);
    if (this.protocol === 3) return this.#prefixed(0x2c, value);
    let length = value < 0 ? 2 : 1;
    for (let power = 10; power <= Math.abs(value); power *= 10) length += 1;
    this.#prefixed(0x24, length);
    this.#decimal(value);
    this.#crlf();
  }

  /** Writes the digits of an integer of any size, which is a bulk string in RESP2. */
  bigNumber(digits: string): void {
    if (this.protocol === 3) this.#line(0x28, digits);
    else this.byteString(digits);
  }

  /** Writes human-readable text: a verbatim string in RESP3, a bulk string in RESP2. */
  verbatim(text: string): void {
    if (this.protocol === 2) return this.text(text);
    const bytes = asciiBytes(`txt:${text}`);
    this.reserve(bytes.length + 24);
    this.#prefixed(0x3d, bytes.length);
    copyBytes(bytes, 0, bytes.length, this.bytes, this.end);
    this.end += bytes.length;
    this.#crlf();
  }

  /** Starts an array of `count` values. */
  array(count: number): void {
    this.reserve(24);
    this.#prefixed(0x2a, count);
  }

  /** Starts a map of `count` pairs, which is a flat array in RESP2. */
  map(count: number): void {
    this.reserve(24);
    if (this.protocol === 3) this.#prefixed(0x25, count);
    else this.#prefixed(0x2a, count * 2);
  }

  /** Starts a set of `count` distinct values, which is an array in RESP2. */
  set(count: number): void {
    this.reserve(24);
    this.#prefixed(this.protocol === 3 ? 0x7e : 0x2a, count);
  }

  /** Starts a push message of `count` values, which is an array in RESP2. */
  push(count: number): void {
    this.reserve(24);
    this.#prefixed(this.protocol === 3 ? 0x3e : 0x2a, count);
  }

  /** Writes a nested reply. It requires building objects, so avoid it on hot paths. */
  value(value: ReplyValue): void {
    if (value === null) return this.null();
    if (typeof value === 'number') return this.integer(value);
    if (typeof value === 'string') return this.text(value);
    if (value instanceof Uint8Array) return this.bulk(value, 0, value.length);
    if (value instanceof SimpleStringReply) return this.status(value.text);
    if (value instanceof Set || Array.isArray(value)) {
      if (value instanceof Set) this.set(value.size);
      else this.array(value.length);
      for (const item of value) this.value(item);
      return;
    }
    const pairs = value instanceof Map ? [...value] : Object.entries(value).filter(([, item]) => item !== undefined);
    this.map(pairs.length);
    for (const item of pairs.flat()) this.value(item ?? null);
  }

  /** Reserves `length` bytes for values and their framing. Throws `ReplyTooLong` if that exceeds the limit. */
  reserveValues(length: number): void {
    if (this.end + length > this.#maxBytes) throw new ReplyTooLong(this.#maxBytes);
    this.reserve(length);
  }

  /** Ensures capacity for `length` more bytes, without checking the limit. */
  reserve(length: number): void {
    const needed = this.end + length;
    if (needed <= this.bytes.length) return;
    // If the pool has an idle buffer of its largest size, grow straight to that, which avoids repeated copies.
    const skipsSteps = this.bytes.length > KEEP_BYTES && pool.hasIdle(LARGE_BUFFER_BYTES);
    const wanted = Math.max(2 * this.bytes.length, skipsSteps ? LARGE_BUFFER_BYTES : 0);
    // `bulk` checks the limit only when the array is full, so growth must stop at the limit.
    const capacity = Math.max(needed, needed <= this.#maxBytes ? Math.min(wanted, this.#maxBytes) : wanted);
    const larger = pool.take(capacity);
    copyBytes(this.bytes, 0, this.end, larger, 0);
    pool.give(this.bytes);
    this.bytes = larger.length > Math.max(capacity, this.#maxBytes) ? larger.subarray(0, capacity) : larger;
    this.#words = undefined;
  }

  /** Takes back an array that was lent to a socket (see `discard`), once the socket's write has ended. */
  static reuse(lent: Uint8Array): void {
    pool.give(lent);
  }

  /**
   * Drops the first `count` bytes, which have been passed to the socket. If `lent` is true, the socket is still sending
   * from the current array, so the remaining bytes are moved to a new one.
   */
  discard(count: number, lent: boolean): void {
    const left = this.end - count;
    if (lent || (left === 0 && this.bytes.length > this.#keepBytes)) {
      const fresh = new Uint8Array(Math.max(FIRST_BYTES, left));
      copyBytes(this.bytes, count, this.end, fresh, 0);
      if (!lent) pool.give(this.bytes);
      this.bytes = fresh;
      this.#words = undefined;
    } else if (left > 0) {
      this.bytes.copyWithin(0, count, this.end);
    }
    this.end = left;
  }

  /** Keeps an empty array of up to `sizeBytes` for reuse, until `releaseCapacity` is called. */
  retainCapacity(sizeBytes: number): void {
    this.#keepBytes = sizeBytes;
  }

  /** Ends `retainCapacity`. A large array is freed now if it is empty, and otherwise once it has been sent. */
  releaseCapacity(): void {
    this.#keepBytes = KEEP_BYTES;
    if (this.end === 0) this.discard(0, false);
  }

  /** Appends an already encoded reply. */
  raw(bytes: Uint8Array): void {
    this.reserve(bytes.length);
    copyBytes(bytes, 0, bytes.length, this.bytes, this.end);
    this.end += bytes.length;
  }

  range({ words, start, end }: ByteRange): void {
    this.reserve(end - start);
    copyBetweenDataViews(words, start, end, this.#dataView(), this.end);
    this.end += end - start;
  }

  /** Appends all bytes of another buffer. */
  append(other: ReplyBuffer): void {
    this.reserve(other.end);
    copyBetweenDataViews(other.#dataView(), 0, other.end, this.#dataView(), this.end);
    this.end += other.end;
  }

  /**
   * Returns a copy of the buffered bytes from offset `start` on, followed by `extraBytes` zeros. The copy is for
   * short-term use only.
   */
  copyFrom(start: number, extraBytes = 0): ByteRange {
    const copy = allocateSlabByteRange(this.end - start + extraBytes);
    copyBetweenDataViews(this.#dataView(), start, this.end, copy.words, copy.start);
    return copy;
  }

  /**
   * Removes and returns all buffered bytes, followed by `extraBytes` with arbitrary contents. A large result is not
   * copied, and its array may be given to `largeBuffers` after use.
   */
  takeAll(extraBytes: number): ByteRange {
    if (this.end <= LARGE_BUFFER_BYTES) {
      const copy = this.copyFrom(0, extraBytes);
      this.discard(this.end, false);
      return copy;
    }
    this.reserve(extraBytes);
    const all = new ByteRange(this.bytes, this.#dataView(), 0, this.end + extraBytes);
    this.bytes = new Uint8Array(FIRST_BYTES);
    this.#words = undefined;
    this.end = 0;
    return all;
  }

  #dataView(): DataView {
    this.#words ??= dataViewOf(this.bytes);
    return this.#words;
  }

  #line(kind: number, text: string): void {
    this.reserve(text.length + 3);
    this.bytes[this.end] = kind;
    for (let i = 0; i < text.length; i += 1) this.bytes[this.end + 1 + i] = text.charCodeAt(i);
    this.end += 1 + text.length;
    this.#crlf();
  }

  /** Writes a type byte, a decimal and CRLF. The caller must have reserved the space. */
  #prefixed(kind: number, value: number): void {
    this.bytes[this.end] = kind;
    this.end += 1;
    if (value >= 0 && value < 10) {
      this.bytes[this.end] = 0x30 + value;
      this.end += 1;
    } else {
      this.#decimal(value);
    }
    this.#crlf();
  }

  #decimal(value: number): void {
    if (value >= 10 && value < 1000) return this.#shortDecimal(value);
    if (value < 0) {
      this.bytes[this.end] = 0x2d;
      this.end += 1;
    }
    this.end = writeDigits(this.bytes, this.end, Math.abs(value));
  }

  /** Fast path for two or three digits, which covers the lengths of most values. */
  #shortDecimal(value: number): void {
    const tens = (value / 10) | 0;
    const hundreds = (tens / 10) | 0;
    if (hundreds > 0) {
      this.bytes[this.end] = 0x30 + hundreds;
      this.end += 1;
    }
    this.bytes[this.end] = 0x30 + tens - hundreds * 10;
    this.bytes[this.end + 1] = 0x30 + value - tens * 10;
    this.end += 2;
  }

  #crlf(): void {
    this.bytes[this.end] = CR;
    this.bytes[this.end + 1] = LF;
    this.end += 2;
  }
}
