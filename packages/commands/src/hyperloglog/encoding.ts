/**
 * The string in which Redis stores a HyperLogLog.
 *
 *     header  "HYLL" | u8 encoding | 3 zero bytes | u64 cached count, little-endian; outdated if its top bit is set
 *     dense   (encoding 0) six bits for each register, from the lowest bit of a byte to the highest
 *     sparse  (encoding 1) runs of registers, each one of
 *               00nnnnnn           n + 1 zeros
 *               01nnnnnn nnnnnnnn  n + 1 zeros
 *               1vvvvvnn           n + 1 times the value v + 1
 */
import { asciiBytes, copyBytes, equalBytes, dataViewOf } from '@torc/base/bytes';
import { allocateSlabBytes } from '@torc/base/slab';
import { CommandAborted } from '../errors.ts';
import {
  Histogram,
  REGISTER_COUNT,
  DISTINCT_VALUES_PER_REGISTER,
  nextNonZeroWord,
  wordsOfRegisters,
} from './registers.ts';

const MAGIC = asciiBytes('HYLL');
const ENCODING_AT = 4;
const COUNT_AT = 8;
const HEADER_BYTES = 16;
const DENSE = 0;
const SPARSE = 1;
const OUTDATED = 0x80;

const REGISTER_BITS = 6;
export const DENSE_BYTES: number = HEADER_BYTES + (REGISTER_COUNT * REGISTER_BITS) / 8;

const LONG_ZEROS = 0x40;
const VALUES = 0x80;
const MAX_SHORT_ZEROS = 64;
const MAX_REPEATS = 4;
const MAX_SPARSE_VALUE = 32;
/** The default of Redis's setting `hll-sparse-max-bytes`. */
const MAX_SPARSE_BYTES = 3000;

/** A register in the middle of a long run of zeros adds its own byte and a second run. */
const MAX_GROWTH_BYTES = 3;

const DENSE_VALUE = withHeader(DENSE, DENSE_BYTES);
const SPARSE_VALUE = withHeader(SPARSE, MAX_SPARSE_BYTES + 2);

/** Aborts the command unless the header and the length are those of a HyperLogLog. */
export function requireHyperLogLog(value: Uint8Array): void {
  const hasHeader = value.length >= HEADER_BYTES && equalBytes(value, 0, MAGIC.length, MAGIC, 0, MAGIC.length);
  if (hasHeader && (isDense(value) ? value.length === DENSE_BYTES : value[ENCODING_AT] === SPARSE)) return;
  throw new CommandAborted('WRONGTYPE Key is not a valid HyperLogLog string value.');
}

export function isDense(value: Uint8Array): boolean {
  return value[ENCODING_AT] === DENSE;
}

export function cachedCardinality(value: Uint8Array): bigint | undefined {
  const isOutdated = ((value[HEADER_BYTES - 1] as number) & OUTDATED) !== 0;
  return isOutdated ? undefined : dataViewOf(value).getBigUint64(COUNT_AT, true);
}

export function denseRegister(value: Uint8Array, index: number): number {
  const bit = index * REGISTER_BITS;
  const at = HEADER_BYTES + (bit >>> 3);
  const following = (bit & 7) + REGISTER_BITS > 8 ? (value[at + 1] as number) : 0;
  return (((value[at] as number) | (following << 8)) >>> (bit & 7)) & (DISTINCT_VALUES_PER_REGISTER - 1);
}

/** Also marks the cached count as outdated. */
export function setDenseRegister(value: Uint8Array, index: number, register: number): void {
  const bit = index * REGISTER_BITS;
  const at = HEADER_BYTES + (bit >>> 3);
  const flipped = (denseRegister(value, index) ^ register) << (bit & 7);
  (value[at] as number) ^= flipped & 0xff;
  if (flipped > 0xff) (value[at + 1] as number) ^= flipped >>> 8;
  (value[HEADER_BYTES - 1] as number) |= OUTDATED;
}

/** Raises each of `registers` to the stored one. Aborts the command if the runs do not add up to all registers. */
export function mergeRegisters(registers: Uint8Array, value: Uint8Array): void {
  if (!isDense(value)) return forEachSparseRegister(value, (index, one) => raiseRegisterIfLower(registers, index, one));
  const words = dataViewOf(value);
  const merged = dataViewOf(registers);
  for (let index = 0, at = HEADER_BYTES; index < REGISTER_COUNT; index += 16, at += 12) {
    const first = words.getInt32(at, true);
    const second = words.getInt32(at + 4, true);
    const third = words.getInt32(at + 8, true);
    mergeFour(merged, index, first);
    mergeFour(merged, index + 4, (first >>> 24) | (second << 8));
    mergeFour(merged, index + 8, (second >>> 16) | (third << 16));
    mergeFour(merged, index + 12, third >>> 8);
  }
}

function mergeFour(merged: DataView, index: number, bits: number): void {
  const own = merged.getInt32(index, true);
  const stored = spreadFour(bits);
  // A register has six bits, so the top bit of each byte shows where the subtraction has borrowed.
  const keepsOwn = Math.imul((((own | 0x80808080) - stored) >>> 7) & 0x01010101, 0x3f);
  merged.setInt32(index, stored ^ ((own ^ stored) & keepsOwn), true);
}

/** Returns the number of registers with each value. Aborts the command as `mergeRegisters` does. */
export function histogramOfValue(value: Uint8Array): Histogram {
  const histogram = new Histogram();
  if (isDense(value)) {
    const words = dataViewOf(value);
    for (let at = HEADER_BYTES; at < DENSE_BYTES; at += 3)
      histogram.addFour(spreadFour(words.getInt32(at - 1, true) >>> 8));
  } else forEachSparseRegister(value, (_, register) => histogram.addFour(register));
  return histogram;
}

/** Moves each of the four dense registers in the lowest 24 bits into a byte of its own. */
function spreadFour(bits: number): number {
  const pairs = (bits & 0xfff) | ((bits << 4) & 0xfff0000);
  return (pairs & 0x3f003f) | ((pairs << 2) & 0x3f003f00);
}

/** Visits the registers that are not zero. */
function forEachSparseRegister(value: Uint8Array, visit: (index: number, register: number) => unknown): void {
  let index = 0;
  let at = HEADER_BYTES;
  for (; at < value.length && index < REGISTER_COUNT; at += runBytesAt(value, at)) {
    const [register, end] = [runValueAt(value, at), index + runLengthAt(value, at)];
    if (register === 0) index = end;
    for (; index < end; index += 1) visit(index, register);
  }
  if (index !== REGISTER_COUNT || at !== value.length) {
    throw new CommandAborted('INVALIDOBJ Corrupted HLL object detected');
  }
}

/**
 * Raises one register of a sparse value without decoding the others. Returns `value` itself if the register is high
 * enough. Returns `undefined` if the value is damaged, or if the change may affect other runs or the encoding.
 */
export function withSparseRegisterRaised(value: Uint8Array, index: number, register: number): Uint8Array | undefined {
  let [runAt, runStart, before] = [HEADER_BYTES, 0, 0];
  while (runAt < value.length && runStart + runLengthAt(value, runAt) <= index) {
    before = runValueAt(value, runAt);
    runStart += runLengthAt(value, runAt);
    runAt += runBytesAt(value, runAt);
  }
  let [at, end] = [runAt, runStart];
  for (; at < value.length; at += runBytesAt(value, at)) end += runLengthAt(value, at);
  if (end !== REGISTER_COUNT || at !== value.length) return undefined;
  const old = runValueAt(value, runAt);
  if (old >= register) return value;
  const [length, restAt] = [runLengthAt(value, runAt), runAt + runBytesAt(value, runAt)];
  const [left, right] = [index - runStart, runStart + length - index - 1];
  const after = restAt < value.length ? runValueAt(value, restAt) : 0;
  const mayJoin = (left === 0 && before === register) || (right === 0 && after === register);
  const maySplit = old > 0 && (length > 1 || before === old || after === old);
  if (mayJoin || maySplit || register > MAX_SPARSE_VALUE || value.length + MAX_GROWTH_BYTES > MAX_SPARSE_BYTES)
    return undefined;
  const changed = allocateSlabBytes(value.length + MAX_GROWTH_BYTES);
  copyBytes(value, 0, runAt, changed, 0);
  at = writeRun(changed, writeRun(changed, writeRun(changed, runAt, 0, left), register, 1), 0, right);
  copyBytes(value, restAt, value.length, changed, at);
  (changed[HEADER_BYTES - 1] as number) |= OUTDATED;
  return changed.subarray(0, at + value.length - restAt);
}

function runBytesAt(value: Uint8Array, at: number): number {
  return ((value[at] as number) & (VALUES | LONG_ZEROS)) === LONG_ZEROS ? 2 : 1;
}

function runLengthAt(value: Uint8Array, at: number): number {
  const byte = value[at] as number;
  if (byte >= VALUES) return (byte % MAX_REPEATS) + 1;
  return (byte < LONG_ZEROS ? byte : ((byte - LONG_ZEROS) << 8) | (value[at + 1] ?? 0)) + 1;
}

function runValueAt(value: Uint8Array, at: number): number {
  const byte = value[at] as number;
  return byte < VALUES ? 0 : ((byte - VALUES) >>> 2) + 1;
}

/** Returns the offset after the run. An empty run takes no space. */
function writeRun(value: Uint8Array, at: number, register: number, length: number): number {
  if (length === 0) return at;
  const isLong = register === 0 && length > MAX_SHORT_ZEROS;
  if (isLong) value[at + 1] = length - 1;
  value[at] = isLong
    ? LONG_ZEROS | ((length - 1) >>> 8)
    : (register === 0 ? 0 : VALUES | ((register - 1) << 2)) | (length - 1);
  return at + (isLong ? 2 : 1);
}

/** Returns whether the register was lower. An index beyond the last register changes nothing. */
export function raiseRegisterIfLower(registers: Uint8Array, index: number, register: number): boolean {
  const isLower = index < REGISTER_COUNT && (registers[index] as number) < register;
  if (isLower) registers[index] = register;
  return isLower;
}

/** Uses the sparse encoding if `maySparse` is set and the registers fit it. The next call may overwrite the result. */
export function encodeRegisters(registers: Uint8Array, maySparse: boolean): Uint8Array {
  const sparse = maySparse ? encodeSparse(registers) : undefined;
  if (sparse !== undefined) return sparse;
  const value = DENSE_VALUE;
  const words = dataViewOf(registers);
  const dense = dataViewOf(value);
  for (let index = 0, at = HEADER_BYTES; index < REGISTER_COUNT; index += 16, at += 12) {
    const second = packFour(words.getInt32(index + 4, true));
    const third = packFour(words.getInt32(index + 8, true));
    dense.setInt32(at, packFour(words.getInt32(index, true)) | (second << 24), true);
    dense.setInt32(at + 4, (second >>> 8) | (third << 16), true);
    dense.setInt32(at + 8, (third >>> 16) | (packFour(words.getInt32(index + 12, true)) << 8), true);
  }
  return value;
}

/** The inverse of `spreadFour`. */
function packFour(four: number): number {
  const pairs = (four & 0x3f003f) | ((four >>> 2) & 0xfc00fc0);
  return (pairs & 0xfff) | ((pairs >>> 4) & 0xfff000);
}

function encodeSparse(registers: Uint8Array): Uint8Array | undefined {
  const value = SPARSE_VALUE;
  const words = wordsOfRegisters(registers);
  let at = HEADER_BYTES;
  for (let index = 0; index < REGISTER_COUNT;) {
    const register = registers[index] as number;
    const limit = register === 0 ? REGISTER_COUNT : Math.min(REGISTER_COUNT, index + MAX_REPEATS);
    const first = index;
    while (index < limit && registers[index] === register) {
      index += 1;
      if (register === 0 && index % 4 === 0) index = 4 * nextNonZeroWord(words, index >>> 2);
    }
    at = writeRun(value, at, register, index - first);
    if (register > MAX_SPARSE_VALUE || at > MAX_SPARSE_BYTES) return undefined;
  }
  return value.subarray(0, at);
}

function withHeader(encoding: number, sizeBytes: number): Uint8Array {
  const value = new Uint8Array(sizeBytes);
  value.set(MAGIC);
  value[ENCODING_AT] = encoding;
  value[HEADER_BYTES - 1] = OUTDATED;
  return value;
}
