/** The ID of a stream entry: two unsigned 64-bit integers. It is stored big-endian, so that IDs sort as bytes. */
import { readU32BigEndian, writeU32BigEndian } from '@torc/base/bytes';

/** A 64-bit integer: a number if it is a safe integer, and otherwise a bigint. Equal values are therefore identical. */
export type NumberOrBigInt64 = number | bigint;

export const MAX_U64: bigint = (1n << 64n) - 1n;
export const ID_BYTES = 16;

const TWO_32 = 4294967296;
const MAX_SAFE_HIGH = 0x1fffff;

export function narrowBigIntToNumberIfSafe(value: bigint): NumberOrBigInt64 {
  const near = Number(value);
  return Number.isSafeInteger(near) ? near : value;
}

export function addInteger64(a: NumberOrBigInt64, b: NumberOrBigInt64): NumberOrBigInt64 {
  if (typeof a === 'number' && typeof b === 'number' && Number.isSafeInteger(a + b)) return a + b;
  return narrowBigIntToNumberIfSafe(BigInt(a) + BigInt(b));
}

export function readU64(bytes: Uint8Array, at: number): NumberOrBigInt64 {
  const high = readU32BigEndian(bytes, at);
  const low = readU32BigEndian(bytes, at + 4);
  return high <= MAX_SAFE_HIGH ? high * TWO_32 + low : (BigInt(high) << 32n) | BigInt(low);
}

export function writeU64(bytes: Uint8Array, at: number, value: NumberOrBigInt64): void {
  const isSafe = typeof value === 'number';
  writeU32BigEndian(bytes, at, isSafe ? Math.floor(value / TWO_32) : Number(BigInt.asUintN(32, value >> 32n)));
  writeU32BigEndian(bytes, at + 4, isSafe ? value >>> 0 : Number(BigInt.asUintN(32, value)));
}

export class StreamId {
  readonly ms: NumberOrBigInt64;
  readonly sequence: NumberOrBigInt64;

  constructor(ms: NumberOrBigInt64, sequence: NumberOrBigInt64) {
    this.ms = ms;
    this.sequence = sequence;
  }

  static read(bytes: Uint8Array, at: number): StreamId {
    return new StreamId(readU64(bytes, at), readU64(bytes, at + 8));
  }

  write(bytes: Uint8Array, at: number): void {
    writeU64(bytes, at, this.ms);
    writeU64(bytes, at + 8, this.sequence);
  }

  get isZero(): boolean {
    return this.ms === 0 && this.sequence === 0;
  }

  get isMax(): boolean {
    return this.ms === MAX_U64 && this.sequence === MAX_U64;
  }

  compare({ ms, sequence }: StreamId): number {
    if (this.ms !== ms) return this.ms < ms ? -1 : 1;
    return this.sequence === sequence ? 0 : this.sequence < sequence ? -1 : 1;
  }

  /** Returns the smallest greater ID, if there is one. */
  next(): StreamId | undefined {
    if (this.sequence !== MAX_U64) return new StreamId(this.ms, addInteger64(this.sequence, 1));
    return this.ms === MAX_U64 ? undefined : new StreamId(addInteger64(this.ms, 1), 0);
  }

  /** Returns the greatest smaller ID, if there is one. */
  previous(): StreamId | undefined {
    if (this.sequence !== 0) return new StreamId(this.ms, addInteger64(this.sequence, -1));
    return this.ms === 0 ? undefined : new StreamId(addInteger64(this.ms, -1), MAX_U64);
  }

  toString(): string {
    return `${this.ms}-${this.sequence}`;
  }
}

export const ZERO_ID: StreamId = new StreamId(0, 0);
export const MAX_ID: StreamId = new StreamId(MAX_U64, MAX_U64);
