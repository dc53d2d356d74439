/**
 * The LZ4 block format (https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md) in pure TypeScript. It is used
 * when no native library is available, and always in simulation.
 *
 *   block    := sequence* last
 *   sequence := token literal-length* literal* offset match-length*     token: high 4 bits literals, low 4 match - 4
 *   last     := token literal-length* literal*                          15 in the token: bytes follow, until one < 255
 *   offset   := two bytes, little-endian, 1 to 65535, counted back from the end of the output
 *
 * 1. As other decoders require, the last 5 bytes are literals and the last match starts at least 12 before the end.
 * 2. For any input, the decoder stays within the bounds of the input and of `sizeBytes` of output. A block that does
 *    not match both sizes causes a `CompressorError`.
 *
 * Corruption that leaves all lengths valid is not detected here, but by the block's checksum.
 */
import { copyBytes, dataViewOf } from '@torc/base/bytes';
import { CompressorError } from '@torc/base/errors';
import { decodeSmallBlock } from './lz4-small-block.ts';

const MIN_MATCH = 4;
const LAST_LITERALS = 5;
/** No match begins in the last twelve bytes. */
const MATCH_LIMIT = 12;
const MAX_OFFSET = 65535;
const HASH_BITS = 12;

/**
 * Hash table of the match finder: maps the hash of four bytes to the position where they last occurred. Positions keep
 * increasing across blocks, so entries from earlier blocks can be recognized and the table need not be cleared.
 */
const TABLE = new Int32Array(1 << HASH_BITS);
const MAX_POSITION = 0x7fffffff;
let nextPosition = 1;

/** The offset of the match that `nextMatch` found. */
const FOUND = new Int32Array(1);

const WORD_BYTES = 4;
/** Ranges are copied in steps of this size, so a copy may overrun its range by this much. */
const STEP_BYTES = 8;

/** Scratch buffer for compression, from which the result is copied. A larger block gets its own buffer. */
const ROOM = new Uint8Array(64 * 1024);

/**
 * Compresses a block. The result is a prefix of the buffer `room` if that is given and large enough, otherwise a new
 * array.
 */
export function compressLz4Block(input: Uint8Array, room: Uint8Array = ROOM): Uint8Array {
  const length = input.length | 0;
  const max = length + Math.ceil(length / 255) + 16 + STEP_BYTES;
  const output = max <= room.length ? room : new Uint8Array(max);
  const from = dataViewOf(input);
  const into = dataViewOf(output);
  const first = firstPosition(length) | 0;
  const searchEnd = length - MATCH_LIMIT;
  let to = 0;
  let anchor = 0;
  for (let at = nextMatch(from, 0, searchEnd, first); at <= searchEnd; at = nextMatch(from, anchor, searchEnd, first)) {
    const offset = FOUND[0] as number;
    const end = matchEnd(from, offset, (at + MIN_MATCH) | 0, length - LAST_LITERALS);
    // Extend the match backwards, because the search may have skipped its start.
    const min = Math.max(anchor, offset);
    while (at > min && from.getUint8((at - 1) | 0) === from.getUint8((at - 1 - offset) | 0)) at = (at - 1) | 0;
    const match = (end - at - MIN_MATCH) | 0;
    const literals = (at - anchor) | 0;
    to = putToken(output, to, literals, match);
    copyBeyond(from, anchor, into, to, literals);
    // The offset goes between the literals and the rest of the match length.
    to = putOffset(output, (to + literals) | 0, offset, match);
    anchor = end;
  }
  to = putToken(output, to, length - anchor, 0);
  copyBytes(input, anchor, length, output, to);
  const end = to + length - anchor;
  return output === room && room !== ROOM ? output.subarray(0, end) : output.slice(0, end);
}

/**
 * Searches from position `anchor` on for four bytes that also occurred earlier in the block, and returns their
 * position. If there is no such match, returns a position greater than `searchEnd`.
 */
function nextMatch(bytes: DataView, anchor: number, searchEnd: number, first: number): number {
  let at = anchor | 0;
  while (at <= searchEnd) {
    const word = bytes.getInt32(at, true);
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const before = ((TABLE[slot] as number) - first) | 0;
    TABLE[slot] = first + at;
    // `before` is negative if the hash table entry is left over from an earlier block. Clamp it to 0 with bit
    // operations, because the CPU could not predict a branch here.
    const candidate = before & ~(before >> 31);
    if (bytes.getInt32(candidate, true) === word && at > 0 && at - candidate <= MAX_OFFSET) {
      FOUND[0] = at - candidate;
      break;
    }
    // The step grows while no match is found, to skip incompressible data quickly.
    at = (at + 1 + ((at - anchor) >> 4)) | 0;
  }
  return at;
}

/**
 * Reserves `length` consecutive position numbers for a new block, and returns the first. The match finder's hash table
 * stores these numbers. They keep increasing across blocks, so that the table need not be cleared.
 */
function firstPosition(length: number): number {
  if (nextPosition > MAX_POSITION - length) {
    TABLE.fill(0);
    nextPosition = 1;
  }
  const first = nextPosition;
  nextPosition += length;
  return first;
}

/**
 * Compares the bytes from position `at` on with the bytes `back` positions earlier. Returns the first position at which
 * they differ, or `max` if they are equal up to there.
 */
function matchEnd(bytes: DataView, back: number, at: number, max: number): number {
  let end = at;
  for (const last = max - WORD_BYTES; end <= last; end = (end + WORD_BYTES) | 0) {
    const differs = bytes.getInt32(end, true) ^ bytes.getInt32((end - back) | 0, true);
    if (differs !== 0) return end + ((31 - Math.clz32(differs & -differs)) >> 3);
  }
  while (end < max && bytes.getUint8(end) === bytes.getUint8(end - back)) end += 1;
  return end;
}

/**
 * Decompresses a block. The result is a prefix of the buffer `room` if that is given and large enough, otherwise a new
 * array.
 */
export function decompressLz4Block(input: Uint8Array, sizeBytes: number, room?: Uint8Array): Uint8Array {
  const output =
    room !== undefined && room.length >= sizeBytes ? room.subarray(0, sizeBytes) : new Uint8Array(sizeBytes);
  if (decodeSmallBlock(input, output)) return output;
  const source = dataViewOf(input);
  const target = dataViewOf(output);
  const roomyInput = input.length - STEP_BYTES;
  const roomyOutput = sizeBytes - STEP_BYTES;
  let from = 0;
  let to = 0;
  for (;;) {
    if (from >= input.length) throw new CompressorError('LZ4 block ends without its last literals: it is truncated');
    const token = input[from++] as number;
    let literals = token >> 4;
    if (literals === 15) {
      const end = lengthEnd(input, from);
      literals += lengthAt(input, from, end);
      from = end;
    }
    if (literals > input.length - from || literals > sizeBytes - to)
      throw new CompressorError('LZ4 literals overrun the block');
    if (from + literals <= roomyInput && to + literals <= roomyOutput) copyBeyond(source, from, target, to, literals);
    else copyBytes(input, from, from + literals, output, to);
    from += literals;
    to += literals;
    if (from === input.length) break;
    if (input.length - from < 2) throw new CompressorError('LZ4 offset is truncated');
    const offset = (input[from] as number) | ((input[from + 1] as number) << 8);
    from += 2;
    let match = (token & 15) + MIN_MATCH;
    if ((token & 15) === 15) {
      const end = lengthEnd(input, from);
      match += lengthAt(input, from, end);
      from = end;
    }
    if (offset === 0 || offset > to)
      throw new CompressorError(`LZ4 offset ${offset} points before the start of the output`);
    if (match > sizeBytes - to) throw new CompressorError('LZ4 match overruns the block');
    // A match may overlap its own output. Copying by words is correct only if the offset is at least 4.
    if (offset >= WORD_BYTES && to + match <= roomyOutput) copyBeyond(target, to - offset, target, to, match);
    else for (let i = to; i < to + match; i += 1) output[i] = output[i - offset] as number;
    to += match;
  }
  if (to !== sizeBytes) throw new CompressorError(`LZ4 block holds ${to} bytes instead of ${sizeBytes}`);
  return output;
}

/**
 * Copies `length` bytes, `STEP_BYTES` at a time, and so may write up to `STEP_BYTES` past the end of the destination
 * range. Most copies are short enough to need only one iteration.
 */
function copyBeyond(from: DataView, start: number, into: DataView, at: number, length: number): void {
  let done = 0;
  do {
    into.setInt32((at + done) | 0, from.getInt32((start + done) | 0, true), true);
    into.setInt32((at + done + 4) | 0, from.getInt32((start + done + 4) | 0, true), true);
    done = (done + STEP_BYTES) | 0;
  } while (done < length);
}

/** Writes the token, followed by any part of the literal length that does not fit in it. */
function putToken(output: Uint8Array, start: number, literals: number, match: number): number {
  const isLong = (14 - literals) >> 31;
  output[start] = (((literals | isLong) & 15) << 4) | ((match | ((14 - match) >> 31)) & 15);
  return putRest(output, (start + 1) | 0, literals);
}

function putOffset(output: Uint8Array, start: number, offset: number, match: number): number {
  output[start] = offset & 255;
  output[(start + 1) | 0] = offset >> 8;
  return putRest(output, (start + 2) | 0, match);
}

/**
 * Writes the extra bytes for a length that does not fit in the token (15 or more). To avoid a branch, one byte is
 * always written, and the output position advances past it only if it is needed.
 */
function putRest(output: Uint8Array, at: number, length: number): number {
  if (length >= 15 + 255) return putLength(output, at, length - 15);
  output[at] = length - 15;
  return (at + ((14 - length) >>> 31)) | 0;
}

function putLength(output: Uint8Array, start: number, length: number): number {
  let to = start;
  let rest = length;
  for (; rest >= 255; rest -= 255) output[to++] = 255;
  output[to++] = rest;
  return to;
}

/** Returns the end of the length bytes that start at `from`, just after the first byte that is not 255. */
function lengthEnd(input: Uint8Array, from: number): number {
  let at = from;
  while (input[at] === 255) at++;
  if (at >= input.length) throw new CompressorError('LZ4 length is truncated');
  return at + 1;
}

function lengthAt(input: Uint8Array, from: number, end: number): number {
  return (end - from - 1) * 255 + (input[end - 1] as number);
}
