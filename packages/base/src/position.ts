/**
 * Maps a key to its hash tag, slot, ring position and partition.
 *
 * - The tag is the text between the first `{` and the next `}` if that is not empty, otherwise the whole key.
 * - `slot = CRC16-XMODEM(tag) mod 16384`, exactly as in Redis Cluster.
 * - `position = slot * 2^18 + (hash32(tag, seed 0) >>> 14)`: a u32 with the slot in its high bits.
 *
 * This is part of the file formats, because keys are stored by position. `docs/internals/formats/position.md` has test
 * vectors.
 */
import { murmurFinalize, hash32, murmurMixWord, murmurScramble } from './hash.ts';

export const SLOT_COUNT = 16384;

/** A slot group is 16 consecutive slots. Partitions are not split below this size, and a flush marks each group. */
export const SLOT_GROUP_BITS = 10;
export const SLOT_GROUP_COUNT: number = 1 << SLOT_GROUP_BITS;

const OPEN = 0x7b;
const CLOSE = 0x7d;

/** Four consecutive tables of 256 entries. Table k holds the CRC of a byte followed by k zero bytes. */
const CRC16: Uint16Array = makeCrc16Tables();

function makeCrc16Tables(): Uint16Array {
  const tables = new Uint16Array(4 * 256);
  for (let byte = 0; byte < 256; byte += 1) {
    let crc = byte << 8;
    for (let bit = 0; bit < 8; bit += 1) crc = crc & 0x8000 ? (crc << 1) ^ 0x1021 : crc << 1;
    tables[byte] = crc;
  }
  for (let i = 256; i < tables.length; i += 1) {
    const before = tables[i - 256] as number;
    tables[i] = (before << 8) ^ (tables[before >>> 8] as number);
  }
  return tables;
}

/** Processes four bytes per iteration, so that the CPU can do the four table lookups in parallel. */
export function crc16(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  let i = start;
  for (const last = end - 3; i < last; i += 4) {
    crc =
      (CRC16[768 + ((crc >>> 8) ^ (bytes[i] as number))] as number) ^
      (CRC16[512 + ((crc & 0xff) ^ (bytes[i + 1] as number))] as number) ^
      (CRC16[256 + (bytes[i + 2] as number)] as number) ^
      (CRC16[bytes[i + 3] as number] as number);
  }
  for (; i < end; i += 1) {
    crc = ((crc << 8) & 0xffff) ^ (CRC16[((crc >>> 8) ^ (bytes[i] as number)) & 0xff] as number);
  }
  return crc;
}

/** Returns the key's position on the ring, as a u32. */
export function ringPositionOf(bytes: Uint8Array, start: number, end: number): number {
  const position = positionInOnePass(bytes, start, end);
  if (position >= 0) return position;
  const open = indexOfByte(bytes, OPEN, start, end);
  const close = indexOfByte(bytes, CLOSE, open + 1, end);
  return close > open + 1 ? positionOfTag(bytes, open + 1, close) : positionOfTag(bytes, start, end);
}

/** The length of the key up to and including the `}` of its hash tag, or 0 if it has no tag. */
export function keyLengthThroughHashTag(bytes: Uint8Array, start: number, end: number): number {
  const open = indexOfByte(bytes, OPEN, start, end);
  const close = open < 0 ? -1 : indexOfByte(bytes, CLOSE, open + 1, end);
  return close > open + 1 ? close + 1 - start : 0;
}

function positionOfTag(bytes: Uint8Array, start: number, end: number): number {
  const slot = crc16(bytes, start, end) & (SLOT_COUNT - 1);
  return ((slot << 18) | (hash32(bytes, start, end, 0) >>> 14)) >>> 0;
}

/**
 * Fast path for a key without a hash tag. Returns -1 if the key contains `{`. Every command needs a position, and
 * computing the slot and the hash in one pass saves a third of the time. `| 0` removes V8's overflow checks.
 */
function positionInOnePass(bytes: Uint8Array, start: number, end: number): number {
  let crc = 0;
  let hash = 0;
  let i = start | 0;
  for (const last = end - 3; i < last; i = (i + 4) | 0) {
    const a = bytes[i] as number;
    const b = bytes[(i + 1) | 0] as number;
    const c = bytes[(i + 2) | 0] as number;
    const d = bytes[(i + 3) | 0] as number;
    const word = a | (b << 8) | (c << 16) | (d << 24);
    if (hasOpenBrace(word)) return -1;
    crc =
      (CRC16[768 | ((crc >>> 8) ^ a)] as number) ^
      (CRC16[512 | ((crc & 0xff) ^ b)] as number) ^
      (CRC16[256 | c] as number) ^
      (CRC16[d] as number);
    hash = murmurMixWord(hash, word);
  }
  if (i < end) {
    let tail = 0;
    for (let shift = 0; i < end; i += 1, shift += 8) {
      const byte = bytes[i] as number;
      if (byte === OPEN) return -1;
      crc = ((crc << 8) & 0xffff) ^ (CRC16[((crc >>> 8) ^ byte) & 0xff] as number);
      tail |= byte << shift;
    }
    hash ^= murmurScramble(tail);
  }
  return (((crc & (SLOT_COUNT - 1)) << 18) | (murmurFinalize(hash, end - start) >>> 14)) >>> 0;
}

/**
 * Whether any byte of the word is `{`. The XOR turns such a byte into zero, and the standard zero-byte test finds it.
 */
function hasOpenBrace(word: number): boolean {
  const x = word ^ 0x7b7b7b7b;
  return ((x - 0x01010101) & ~x & 0x80808080) !== 0;
}

function indexOfByte(bytes: Uint8Array, byte: number, start: number, end: number): number {
  for (let i = start; i < end; i += 1) if (bytes[i] === byte) return i;
  return -1;
}

export function slotOf(position: number): number {
  return position >>> 18;
}

export function slotGroupOf(position: number): number {
  return position >>> (32 - SLOT_GROUP_BITS);
}

/**
 * Returns the index of the partition that contains a ring position. The ring has 2^`partitionBits` partitions. A
 * `partitionBits` of 0 is handled separately, because JavaScript's `>>> 32` does not shift at all.
 */
export function partitionOf(position: number, partitionBits: number): number {
  if (partitionBits === 0) return 0;
  return position >>> (32 - partitionBits);
}

export function slotOfKey(key: Uint8Array): number {
  return slotOf(ringPositionOf(key, 0, key.length));
}
