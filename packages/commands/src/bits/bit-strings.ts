/** Bit operations on byte strings. As in Redis, bit 0 is the most significant bit of the first byte. */
import { onesInRange, onesInWord } from '@torc/base/bit-count';
import { dataViewOf } from '@torc/base/bytes';
import { NOT_AN_INTEGER, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { clampToSafeInteger, type Int64, parseInt64 } from '../values/int64.ts';

/** Bit offsets must be below this limit, as in Redis. */
const MAX_BITS: number = 2 ** 32;

/** Parses a bit offset. If `width` is given, a leading `#` means that the offset is in units of `width` bits. */
export function parseBitOffsetArg(call: Call, arg: number, width = 0): number | undefined {
  const { args } = call;
  let start = args.starts[arg] as number;
  const end = args.ends[arg] as number;
  const isField = width > 0 && start < end && args.bytes[start] === 0x23;
  if (isField) start += 1;
  const offset = parseInt64(call.args.bytes, start, end);
  if (offset === undefined || offset < 0) return undefined;
  const bit = clampToSafeInteger(offset) * (isField ? width : 1);
  return bit < MAX_BITS ? bit : undefined;
}

export function bitAt(bytes: Uint8Array, start: number, end: number, bit: number): number {
  const at = start + Math.floor(bit / 8);
  return at < end ? ((bytes[at] as number) >>> (7 - (bit % 8))) & 1 : 0;
}

/** Counts the set bits from `first` to `last`, inclusive. */
export function countBits(bytes: Uint8Array, start: number, first: number, last: number): number {
  const from = start + Math.floor(first / 8);
  const to = start + Math.floor(last / 8);
  const head = 0xff >>> (first % 8);
  const tail = (0xff << (7 - (last % 8))) & 0xff;
  if (from === to) return onesInWord((bytes[from] as number) & head & tail);
  const atEnds = onesInWord((bytes[from] as number) & head) + onesInWord((bytes[to] as number) & tail);
  return atEnds + onesInRange(dataViewOf(bytes), from + 1, to);
}

/** Returns the offset of the first bit equal to `bit` from `first` to `last`, inclusive, or -1 if there is none. */
export function findBit(bytes: Uint8Array, start: number, first: number, last: number, bit: number): number {
  // XOR with this turns the wanted bits into ones.
  const flip = bit === 1 ? 0 : -1;
  const to = start + Math.floor(last / 8);
  let at = start + Math.floor(first / 8);
  let found = ((bytes[at] as number) ^ flip) & (0xff >>> (first % 8));
  if (found === 0 && at < to) {
    at = skipWords(dataViewOf(bytes), at + 1, to, flip);
    while (at < to && (((bytes[at] as number) ^ flip) & 0xff) === 0) at += 1;
    found = ((bytes[at] as number) ^ flip) & 0xff;
  }
  const offset = 8 * (at - start) + Math.clz32(found) - 24;
  return found !== 0 && offset <= last ? offset : -1;
}

/** Returns the offset of the first 16 bytes that are not all `fill`, or that reach beyond `end`. */
function skipWords(words: DataView, start: number, end: number, fill: number): number {
  let at = start | 0;
  for (const last = (end - 16) | 0; at <= last; at = (at + 16) | 0) {
    const first = (words.getInt32(at, true) ^ fill) | (words.getInt32((at + 4) | 0, true) ^ fill);
    const second = (words.getInt32((at + 8) | 0, true) ^ fill) | (words.getInt32((at + 12) | 0, true) ^ fill);
    if ((first | second) !== 0) break;
  }
  return at;
}

/** An inclusive range of bit offsets. */
export interface BitRange {
  readonly first: number;
  readonly last: number;
}

/**
 * Converts a requested range, which may be in bytes and have negative offsets, to bit offsets within a string of
 * `bytes` bytes. Returns `undefined` if the range is empty.
 */
export function bitRange(bytes: number, { start, end, inBits }: BitOrByteRangeArgs): BitRange | undefined {
  const total = inBits ? bytes * 8 : bytes;
  const from = clampToSafeInteger(start);
  const to = clampToSafeInteger(end);
  const first = from < 0 ? Math.max(0, total + from) : from;
  const last = Math.min(total - 1, to < 0 ? Math.max(0, total + to) : to);
  if (first > last) return undefined;
  return inBits ? { first, last } : { first: first * 8, last: last * 8 + 7 };
}

export interface BitOrByteRangeArgs {
  readonly start: Int64;
  readonly end: Int64;
  readonly inBits: boolean;
}

/**
 * Parses start, end and unit from argument `from` on. A string result is an error reply. The order of the checks
 * follows Redis: BITPOS checks the unit before the end; BITCOUNT checks it last, and skips it for a reversed range.
 */
export function parseBitOrByteRangeArgs(call: Call, from: number, unitFirst: boolean): BitOrByteRangeArgs | string {
  const { count } = call.args;
  if (count > from + 3) return SYNTAX_ERROR;
  const start = call.int64(from);
  if (start === undefined) return NOT_AN_INTEGER;
  if (count === from + 1) return { start, end: -1, inBits: false };
  const inBits = count > from + 2 && call.isWord(from + 2, 'bit');
  const isUnitWrong = count > from + 2 && !inBits && !call.isWord(from + 2, 'byte');
  if (unitFirst && isUnitWrong) return SYNTAX_ERROR;
  const end = call.int64(from + 1);
  if (end === undefined) return NOT_AN_INTEGER;
  const isTurned = start < 0 && end < 0 && start > end;
  return isUnitWrong && !isTurned ? SYNTAX_ERROR : { start, end, inBits };
}
