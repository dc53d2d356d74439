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
import { asciiBytes, equalBytes, dataViewOf } from '@torc/base/bytes';
import { CommandAborted } from '../errors.ts';
import { REGISTER_COUNT, DISTINCT_VALUES_PER_REGISTER } from './registers.ts';

const MAGIC = asciiBytes('HYLL');
const ENCODING_AT = 4;
const COUNT_AT = 8;
const HEADER_BYTES = 16;
const DENSE = 0;
const SPARSE = 1;
const OUTDATED = 0x80;

const REGISTER_BITS = 6;
const DENSE_BYTES = HEADER_BYTES + (REGISTER_COUNT * REGISTER_BITS) / 8;

const LONG_ZEROS = 0x40;
const VALUES = 0x80;
const MAX_SHORT_ZEROS = 64;
const MAX_REPEATS = 4;
const MAX_SPARSE_VALUE = 32;
/** The default of Redis's setting `hll-sparse-max-bytes`. */
const MAX_SPARSE_BYTES = 3000;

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
  if (isDense(value)) {
    for (let index = 0; index < REGISTER_COUNT; index += 1)
      raiseRegisterIfLower(registers, index, denseRegister(value, index));
    return;
  }
  let index = 0;
  let at = HEADER_BYTES;
  while (at < value.length && index < REGISTER_COUNT) {
    const byte = value[at++] as number;
    if (byte < LONG_ZEROS) index += byte + 1;
    else if (byte < VALUES) index += (((byte - LONG_ZEROS) << 8) | (value[at++] ?? 0)) + 1;
    else {
      const end = index + (byte % MAX_REPEATS) + 1;
      for (; index < end; index += 1) raiseRegisterIfLower(registers, index, ((byte - VALUES) >>> 2) + 1);
    }
  }
  if (index !== REGISTER_COUNT || at !== value.length) {
    throw new CommandAborted('INVALIDOBJ Corrupted HLL object detected');
  }
}

/** Returns whether the register was lower. An index beyond the last register changes nothing. */
export function raiseRegisterIfLower(registers: Uint8Array, index: number, register: number): boolean {
  const isLower = index < REGISTER_COUNT && (registers[index] as number) < register;
  if (isLower) registers[index] = register;
  return isLower;
}

/** Uses the sparse encoding if `maySparse` is set and the registers fit it. */
export function encodeRegisters(registers: Uint8Array, maySparse: boolean): Uint8Array {
  const sparse = maySparse ? encodeSparse(registers) : undefined;
  if (sparse !== undefined) return sparse;
  const value = withHeader(DENSE, DENSE_BYTES);
  for (let index = 0; index < REGISTER_COUNT; index += 1) setDenseRegister(value, index, registers[index] as number);
  return value;
}

function encodeSparse(registers: Uint8Array): Uint8Array | undefined {
  const value = withHeader(SPARSE, MAX_SPARSE_BYTES + 2);
  let at = HEADER_BYTES;
  for (let index = 0; index < REGISTER_COUNT;) {
    const register = registers[index] as number;
    const limit = register === 0 ? REGISTER_COUNT : Math.min(REGISTER_COUNT, index + MAX_REPEATS);
    const first = index;
    while (index < limit && registers[index] === register) index += 1;
    const repeats = index - first - 1;
    if (register > 0) value[at++] = VALUES | ((register - 1) << 2) | repeats;
    else if (repeats < MAX_SHORT_ZEROS) value[at++] = repeats;
    else {
      value[at++] = LONG_ZEROS | (repeats >>> 8);
      value[at++] = repeats & 0xff;
    }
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
