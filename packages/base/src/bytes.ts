/**
 * Helpers for byte ranges and little-endian numbers. They take `(bytes, start, end)` to avoid allocating a view per
 * operation. Safe integers (53 bits), such as timestamps, are stored as u64.
 */
import { bulkMemory } from './bulk-memory.ts';

const TWO_32 = 4294967296;

/**
 * Minimum size of an `ArrayBuffer` that is detached in order to free its memory early. At the first detach, V8 discards
 * all compiled code that uses typed arrays, and adds a check to every access from then on. Only freeing a large buffer
 * is worth that cost.
 */
const MIN_DETACHED_BYTES = 1536 * 1024;

/**
 * Frees a large array immediately instead of waiting for the garbage collector. Neither the array nor any other view of
 * its buffer may be used afterwards. Shared memory is left alone.
 */
export function freeBufferNow(bytes: Uint8Array): void {
  if (bytes.length >= MIN_DETACHED_BYTES && 'transfer' in bytes.buffer) bytes.buffer.transfer(0);
}

/**
 * Moves the memory of a large buffer to a new `ArrayBuffer`, without copying it. Existing views become empty, and
 * copying from them throws. A smaller buffer is returned as it is.
 */
export function detachViews(buffer: ArrayBuffer): ArrayBuffer {
  return buffer.byteLength < MIN_DETACHED_BYTES ? buffer : buffer.transfer();
}

/** Ranges up to this size are copied in a loop, which is cheaper than creating a typed-array view. */
const SHORT_COPY_BYTES = 48;

export function copyBytes(from: Uint8Array, start: number, end: number, into: Uint8Array, at: number): void {
  const length = end - start;
  if (length > SHORT_COPY_BYTES) {
    into.set(length === from.length ? from : from.subarray(start, end), at);
    return;
  }
  for (let i = 0; i < length; i += 1) into[at + i] = from[start + i] as number;
}

export function totalBytesOf(parts: readonly Uint8Array[]): number {
  let bytes = 0;
  for (const part of parts) bytes += part.length;
  return bytes;
}

export function concatBytes(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(totalBytesOf(parts));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

/** Returns a DataView of the array, for reading and writing words at any alignment. */
export function dataViewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

type NumberArray = Uint8Array | Int32Array | Uint32Array | Float64Array | BigUint64Array;

/** Returns a copy of the array, extended with zeros to `length` elements. */
export function enlarged<T extends NumberArray>(array: T, length: number): T {
  const larger = new (array.constructor as new (length: number) => T)(length);
  larger.set(array as never);
  return larger;
}

/** Bytes copied per iteration of `copyBetweenDataViews`. */
const STEP_BYTES = 16;

/** Up to this size, a loop is about as fast as `bulkMemory.copy`, and allocates no views. */
const LONG_COPY_BYTES: number = 2 * 1024;

/**
 * Like `copyBytes`, but between DataViews, and without allocating for a short range. When one side is shared memory, it
 * takes less than half the time of `copyBytes`. The ranges must not overlap.
 */
export function copyBetweenDataViews(from: DataView, start: number, end: number, into: DataView, at: number): void {
  const length = end - start;
  if (length < STEP_BYTES) return copyShort(from, start, length, into, at);
  if (length > LONG_COPY_BYTES) return copyLong(from, start, length, into, at);
  const last = length - STEP_BYTES;
  for (let i = 0; i < last; i = (i + STEP_BYTES) | 0) copyStep(from, (start + i) | 0, into, (at + i) | 0);
  // Copy the last 16 bytes of the range. They may overlap bytes that the loop has already copied.
  copyStep(from, start + last, into, at + last);
}

function copyLong(from: DataView, start: number, length: number, into: DataView, at: number): void {
  const source = new Uint8Array(from.buffer, from.byteOffset + start, length);
  bulkMemory.copy(source, new Uint8Array(into.buffer, into.byteOffset + at, length));
}

function copyShort(from: DataView, start: number, length: number, into: DataView, at: number): void {
  const last = length - 4;
  if (last < 0) {
    for (let i = 0; i < length; i += 1) into.setUint8(at + i, from.getUint8(start + i));
    return;
  }
  for (let i = 0; i < last; i += 4) into.setInt32(at + i, from.getInt32(start + i, true), true);
  into.setInt32(at + last, from.getInt32(start + last, true), true);
}

/**
 * V8 copies shared memory in words of this size if the source and the target are equally aligned, and otherwise byte by
 * byte, which is five times slower.
 */
export const SHARED_WORD_BYTES = 8;

/** Up to this size, a loop is faster than a call of `copyWithin`. */
const SHORT_MOVE_BYTES = 256;

/** Like `bytes.copyWithin(to, start, end)`, but faster for shared memory. `words` must be a view of `bytes`. */
export function moveBytes(bytes: Uint8Array, words: DataView, to: number, start: number, end: number): void {
  const shift = to - start;
  if (end - start > SHORT_MOVE_BYTES && (shift & (SHARED_WORD_BYTES - 1)) === 0) bytes.copyWithin(to, start, end);
  else if (shift > 0) {
    let at = end;
    for (; at - STEP_BYTES >= start; at -= STEP_BYTES) copyStep(words, at - STEP_BYTES, words, at - STEP_BYTES + shift);
    for (; at > start; at -= 1) bytes[at - 1 + shift] = bytes[at - 1] as number;
  } else {
    let at = start;
    for (; at + STEP_BYTES <= end; at += STEP_BYTES) copyStep(words, at, words, at + shift);
    for (; at < end; at += 1) bytes[at + shift] = bytes[at] as number;
  }
}

/** Copies 16 bytes. The ranges may overlap. `| 0` lets the compiler omit the overflow check on each addition. */
function copyStep(from: DataView, start: number, into: DataView, at: number): void {
  const a = from.getInt32(start, true);
  const b = from.getInt32((start + 4) | 0, true);
  const c = from.getInt32((start + 8) | 0, true);
  const d = from.getInt32((start + 12) | 0, true);
  into.setInt32(at, a, true);
  into.setInt32((at + 4) | 0, b, true);
  into.setInt32((at + 8) | 0, c, true);
  into.setInt32((at + 12) | 0, d, true);
}

export function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return equalBytes(a, 0, a.length, b, 0, b.length);
}

export function equalBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): boolean {
  const length = aEnd - aStart;
  if (bEnd - bStart !== length) return false;
  for (let i = 0; i < length; i += 1) if (a[aStart + i] !== b[bStart + i]) return false;
  return true;
}

/** Whether `words` has the bytes `[start, end)` at offset `at`. It compares four at a time, unlike `equalBytes`. */
export function matchesBytes(words: DataView, at: number, bytes: Uint8Array, start: number, end: number): boolean {
  const shift = (at - start) | 0;
  let i = start | 0;
  for (const last = (end - 4) | 0; i <= last; i = (i + 4) | 0) {
    const low = (bytes[i] as number) | ((bytes[(i + 1) | 0] as number) << 8);
    const high = (bytes[(i + 2) | 0] as number) | ((bytes[(i + 3) | 0] as number) << 8);
    if (words.getInt32((i + shift) | 0, true) !== (low | (high << 16))) return false;
  }
  for (; i < end; i += 1) if (words.getUint8(i + shift) !== bytes[i]) return false;
  return true;
}

/** Compares in unsigned lexicographic order. Returns a negative number, zero or a positive number. */
export function compareBytes(
  a: Uint8Array,
  aStart: number,
  aEnd: number,
  b: Uint8Array,
  bStart: number,
  bEnd: number,
): number {
  const shared = Math.min(aEnd - aStart, bEnd - bStart);
  for (let i = 0; i < shared; i += 1) {
    const difference = (a[aStart + i] as number) - (b[bStart + i] as number);
    if (difference !== 0) return difference;
  }
  return aEnd - aStart - (bEnd - bStart);
}

export function readU16(bytes: Uint8Array, at: number): number {
  return (bytes[at] as number) | ((bytes[at + 1] as number) << 8);
}

export function writeU16(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
}

export function readU32(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] as number) |
      ((bytes[at + 1] as number) << 8) |
      ((bytes[at + 2] as number) << 16) |
      ((bytes[at + 3] as number) << 24)) >>>
    0
  );
}

export function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}

/** Reads a u64. The caller must check that the result is a safe integer, because larger values lose precision. */
export function readU53(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at) + readU32(bytes, at + 4) * TWO_32;
}

/** Writes a safe integer >= 0 as a u64. */
export function writeU53(bytes: Uint8Array, at: number, value: number): void {
  writeU32(bytes, at, value >>> 0);
  writeU32(bytes, at + 4, (value / TWO_32) >>> 0);
}

const SCRATCH: DataView = new DataView(new ArrayBuffer(8));

/** Reads a 64-bit float. Used for monotonic clock times, which have fractions. */
export function readF64(bytes: Uint8Array, at: number): number {
  SCRATCH.setUint32(0, readU32(bytes, at), true);
  SCRATCH.setUint32(4, readU32(bytes, at + 4), true);
  return SCRATCH.getFloat64(0, true);
}

export function writeF64(bytes: Uint8Array, at: number, value: number): void {
  SCRATCH.setFloat64(0, value, true);
  writeU32(bytes, at, SCRATCH.getUint32(0, true));
  writeU32(bytes, at + 4, SCRATCH.getUint32(4, true));
}

/** Writes a u32 in big-endian order, so that keys that contain it sort numerically when compared as bytes. */
export function writeU32BigEndian(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

export function readU32BigEndian(bytes: Uint8Array, at: number): number {
  return (
    (((bytes[at] as number) << 24) |
      ((bytes[at + 1] as number) << 16) |
      ((bytes[at + 2] as number) << 8) |
      (bytes[at + 3] as number)) >>>
    0
  );
}

/** Writes the decimal digits of a safe integer >= 0, and returns the offset after the last one. */
export function writeDigits(bytes: Uint8Array, start: number, value: number): number {
  let end = start + 1;
  for (let power = 10; power <= value; power *= 10) end += 1;
  // Each part has at most nine digits, because 32-bit division is several times faster than that of doubles.
  const high = Math.floor(value / 1e9) | 0;
  let rest = (value - high * 1e9) | 0;
  for (let at = end - 1; at >= start; at -= 1) {
    const tenth = (rest / 10) | 0;
    bytes[at] = 0x30 + rest - tenth * 10;
    rest = at === end - 9 ? high : tenth;
  }
  return end;
}

/** Encodes ASCII text. The caller must not pass characters above 0x7f; client keys and values are already bytes. */
export function asciiBytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  for (let i = 0; i < text.length; i += 1) bytes[i] = text.charCodeAt(i) & 0x7f;
  return bytes;
}

export function latin1Text(bytes: Uint8Array, start = 0, limit: number = bytes.length): string {
  const end = Math.min(limit, bytes.length);
  if (end - start <= SHORT_TEXT_BYTES) return shortText(bytes, start, end);
  let text = '';
  if (end - start <= 16 * SHORT_TEXT_BYTES) {
    for (let at = start; at < end; at += SHORT_TEXT_BYTES) {
      text += shortText(bytes, at, Math.min(end, at + SHORT_TEXT_BYTES));
    }
    return text;
  }
  for (let at = start; at < end; at += TEXT_CHUNK_BYTES) {
    const chunk = bytes.subarray(at, Math.min(end, at + TEXT_CHUNK_BYTES));
    text += Reflect.apply(String.fromCharCode, undefined, chunk) as string;
  }
  return text;
}

const SHORT_TEXT_BYTES = 64;

/** One reusable array for each length. V8 passes a plain array as arguments several times faster than a typed array. */
const CHAR_CODES: readonly number[][] = Array.from({ length: SHORT_TEXT_BYTES + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);

function shortText(bytes: Uint8Array, start: number, end: number): string {
  if (end <= start) return '';
  const codes = CHAR_CODES[end - start] as number[];
  for (let i = 0; i < codes.length; i += 1) codes[i] = bytes[start + i] as number;
  return String.fromCharCode.apply(undefined, codes);
}

/** Limits the number of arguments per `String.fromCharCode` call, to avoid a stack overflow. */
const TEXT_CHUNK_BYTES = 8192;

/** The inverse of `latin1Text`. */
export function latin1Bytes(text: string): Uint8Array {
  const bytes = new Uint8Array(text.length);
  writeLatin1(bytes, 0, text);
  return bytes;
}

/** Writes one byte for each character, and returns the offset after the last one. */
export function writeLatin1(bytes: Uint8Array, at: number, text: string): number {
  const { length } = text;
  // V8 has many representations of strings. After seeing more than four, `text.charCodeAt` would look the method up for
  // every character, which takes four times as long.
  for (let i = 0; i < length; i += 1) bytes[at + i] = String.prototype.charCodeAt.call(text, i);
  return at + length;
}

/** Formats bytes for a message: printable ASCII unchanged, other bytes as `\xNN`. */
export function printableText(bytes: Uint8Array, start = 0, end: number = bytes.length): string {
  let text = '';
  for (let i = start; i < end; i += 1) {
    const byte = bytes[i] as number;
    text += byte >= 0x20 && byte < 0x7f ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`;
  }
  return text;
}

/** Like `printableText`, for a string with one character per byte. */
export function escapeByteString(text: string): string {
  return printableText(latin1Bytes(text));
}
