/**
 * The LZ4 block format (https://github.com/lz4/lz4/blob/dev/doc/lz4_Block_format.md), in plain code: the fallback where
 * no native library loads, and the only one in simulation.
 *
 *   block    := sequence* last
 *   sequence := token literal-length* literal* offset match-length*     token: high 4 bits literals, low 4 match - 4
 *   last     := token literal-length* literal*                          15 in the token: bytes follow, until one < 255
 *   offset   := two bytes, low first, 1 to 65535, back from the end of what is written
 *
 * 1. The last five bytes are literals, and the last match begins twelve or more before the end: what other decoders need.
 * 2. The decoder writes to exactly `sizeBytes` bytes and reads only its input, whatever that holds; anything that does
 *    not fit both is a `CompressorError`.
 *
 * What may go wrong: damage that keeps every length valid decodes to other bytes. The block's checksum is for that.
 */
import { copyBytes, wordsOf } from '@torc/base/bytes';
import { CompressorError } from '@torc/base/errors';

const MIN_MATCH = 4;
const LAST_LITERALS = 5;
/** No match begins in the last twelve bytes. */
const MATCH_LIMIT = 12;
const MAX_OFFSET = 65535;
const HASH_BITS = 13;

/**
 * Where four bytes with that hash stood last, counted on from block to block: what is below the block's own first position is of an earlier
 * one, so that nothing is cleared between them.
 */
const TABLE = new Int32Array(1 << HASH_BITS);
const MOST_POSITION = 0x7fffffff;
let nextPosition = 1;

/** Literals are copied by words: the last one may reach so far behind them. */
const WORD_BYTES = 4;
const STEP_BYTES = 8;

/** Room that a block is compressed into before the result is cut out; a larger block gets its own. */
const ROOM = new Uint8Array(64 * 1024);

/** Into the front of `room` if it is given and large enough, else into a fresh array. */
export function compressLz4Block(input: Uint8Array, room: Uint8Array = ROOM): Uint8Array {
  const { length } = input;
  const most = length + Math.ceil(length / 255) + 16 + WORD_BYTES;
  const output = most <= room.length ? room : new Uint8Array(most);
  const from = wordsOf(input);
  const into = wordsOf(output);
  const first = firstPosition(length);
  const searchEnd = length - MATCH_LIMIT;
  let to = 0;
  let anchor = 0;
  let at = 0;
  while (at <= searchEnd) {
    const word = from.getInt32(at, true);
    const slot = Math.imul(word, 0x9e3779b1) >>> (32 - HASH_BITS);
    const candidate = (TABLE[slot] as number) - first;
    TABLE[slot] = first + at;
    if (candidate < 0 || at - candidate > MAX_OFFSET || from.getInt32(candidate, true) !== word) {
      // The longer nothing was found, the larger the steps: noise is passed quickly.
      at += 1 + ((at - anchor) >> 4);
      continue;
    }
    const end = matchEnd(from, candidate + MIN_MATCH, at + MIN_MATCH, length - LAST_LITERALS);
    const offset = at - candidate;
    // The steps may have passed the beginning of the match.
    while (at > anchor && at > offset && input[at - 1] === input[at - 1 - offset]) at -= 1;
    const match = end - at - MIN_MATCH;
    to = putToken(output, to, at - anchor, match);
    for (let i = anchor; i < at; i += WORD_BYTES) into.setInt32(to + i - anchor, from.getInt32(i, true), true);
    // The offset stands between the literals and the rest of the match length.
    to = putOffset(output, to + at - anchor, offset, match);
    at = end;
    anchor = end;
  }
  to = putToken(output, to, length - anchor, 0);
  for (let i = anchor; i < length; i += 1) output[to + i - anchor] = input[i] as number;
  const end = to + length - anchor;
  return output === room && room !== ROOM ? output.subarray(0, end) : output.slice(0, end);
}

/** Takes so many positions. */
function firstPosition(length: number): number {
  if (nextPosition > MOST_POSITION - length) {
    TABLE.fill(0);
    nextPosition = 1;
  }
  const first = nextPosition;
  nextPosition += length;
  return first;
}

/** How far what stands at `at` is the same as at `from`, which is before it: up to `most`. */
function matchEnd(bytes: DataView, from: number, at: number, most: number): number {
  let end = at;
  const back = at - from;
  for (; end + WORD_BYTES <= most; end += WORD_BYTES) {
    const differs = bytes.getInt32(end, true) ^ bytes.getInt32(end - back, true);
    if (differs !== 0) return end + ((31 - Math.clz32(differs & -differs)) >> 3);
  }
  while (end < most && bytes.getUint8(end) === bytes.getUint8(end - back)) end += 1;
  return end;
}

/** Into the front of `room` if it is given and large enough, else into a fresh array. */
export function decompressLz4Block(input: Uint8Array, sizeBytes: number, room?: Uint8Array): Uint8Array {
  const output =
    room !== undefined && room.length >= sizeBytes ? room.subarray(0, sizeBytes) : new Uint8Array(sizeBytes);
  const source = wordsOf(input);
  const target = wordsOf(output);
  const roomyInput = input.length - STEP_BYTES;
  const roomyOutput = sizeBytes - STEP_BYTES;
  let from = 0;
  let to = 0;
  for (;;) {
    if (from >= input.length) throw new CompressorError('LZ4 block ends without its last literals');
    const token = input[from++] as number;
    let literals = token >> 4;
    if (literals === 15) {
      const end = lengthEnd(input, from);
      literals += lengthAt(input, from, end);
      from = end;
    }
    if (literals > input.length - from || literals > sizeBytes - to) throw new CompressorError('LZ4 literals overrun');
    if (from + literals <= roomyInput && to + literals <= roomyOutput) copyBeyond(source, from, target, to, literals);
    else copyBytes(input, from, from + literals, output, to);
    from += literals;
    to += literals;
    if (from === input.length) break;
    if (input.length - from < 2) throw new CompressorError('LZ4 offset is cut');
    const offset = (input[from] as number) | ((input[from + 1] as number) << 8);
    from += 2;
    let match = (token & 15) + MIN_MATCH;
    if ((token & 15) === 15) {
      const end = lengthEnd(input, from);
      match += lengthAt(input, from, end);
      from = end;
    }
    if (offset === 0 || offset > to) throw new CompressorError(`LZ4 offset ${offset} leads before the start`);
    if (match > sizeBytes - to) throw new CompressorError('LZ4 match overruns');
    // A match that reaches into itself repeats: from four bytes on, word after word.
    if (offset >= WORD_BYTES && to + match <= roomyOutput) copyBeyond(target, to - offset, target, to, match);
    else for (let i = to; i < to + match; i += 1) output[i] = output[i - offset] as number;
    to += match;
  }
  if (to !== sizeBytes) throw new CompressorError(`LZ4 block holds ${to} bytes instead of ${sizeBytes}`);
  return output;
}

/** Copies in whole steps, so up to `STEP_BYTES` more than `length`: most ranges take one step and no branch. */
function copyBeyond(from: DataView, start: number, into: DataView, at: number, length: number): void {
  let done = 0;
  do {
    into.setInt32(at + done, from.getInt32(start + done, true), true);
    into.setInt32(at + done + 4, from.getInt32(start + done + 4, true), true);
    done += STEP_BYTES;
  } while (done < length);
}

/** The token, and the rest of a literal length that has no room in it. */
function putToken(output: Uint8Array, start: number, literals: number, match: number): number {
  output[start] = ((literals < 15 ? literals : 15) << 4) | (match < 15 ? match : 15);
  return literals >= 15 ? putLength(output, start + 1, literals - 15) : start + 1;
}

function putOffset(output: Uint8Array, start: number, offset: number, match: number): number {
  output[start] = offset & 255;
  output[start + 1] = offset >> 8;
  return match >= 15 ? putLength(output, start + 2, match - 15) : start + 2;
}

function putLength(output: Uint8Array, start: number, length: number): number {
  let to = start;
  let rest = length;
  for (; rest >= 255; rest -= 255) output[to++] = 255;
  output[to++] = rest;
  return to;
}

/** Where the bytes of a length that begins at `from` end: behind the first that is not 255. */
function lengthEnd(input: Uint8Array, from: number): number {
  let at = from;
  while (input[at] === 255) at++;
  if (at >= input.length) throw new CompressorError('LZ4 length is cut');
  return at + 1;
}

function lengthAt(input: Uint8Array, from: number, end: number): number {
  return (end - from - 1) * 255 + (input[end - 1] as number);
}
