/** Austin Appleby's MurmurHash64A, computed on 32-bit halves. */
import { readU32 } from '@torc/base/bytes';

const MULTIPLIER_HIGH = 0xc6a4a793 | 0;
const MULTIPLIER_LOW = 0x5bd1e995;
/** The hash shifts by 47 bits, which moves the high half by this many into the low half. */
const SHIFT = 15;

/** A mutable 64-bit word. Its halves are signed. */
export class Word64 {
  high = 0;
  low = 0;

  set(high: number, low: number): this {
    this.high = high | 0;
    this.low = low | 0;
    return this;
  }

  xor(high: number, low: number): this {
    return this.set(this.high ^ high, this.low ^ low);
  }

  xorShifted(): this {
    return this.xor(0, this.high >>> SHIFT);
  }

  /** Multiplies by the hash's constant, modulo 2^64. */
  multiply(): this {
    const { high, low } = this;
    // Both partial products are below 2^48, so they are exact.
    const carry = Math.floor(
      ((low >>> 16) * MULTIPLIER_LOW + Math.floor(((low & 0xffff) * MULTIPLIER_LOW) / 0x10000)) / 0x10000,
    );
    return this.set(
      carry + Math.imul(low, MULTIPLIER_HIGH) + Math.imul(high, MULTIPLIER_LOW),
      Math.imul(low, MULTIPLIER_LOW),
    );
  }
}

const HASH = new Word64();
const BLOCK = new Word64();

/** The result is valid until the next call. */
export function murmurHash64A(bytes: Uint8Array, start: number, end: number, seed: number): Word64 {
  HASH.set(0, end - start)
    .multiply()
    .xor(0, seed);
  let at = start;
  for (; at + 8 <= end; at += 8) {
    BLOCK.set(readU32(bytes, at + 4), readU32(bytes, at))
      .multiply()
      .xorShifted()
      .multiply();
    HASH.xor(BLOCK.high, BLOCK.low).multiply();
  }
  for (let index = 0; at + index < end; index += 1) {
    const shifted = (bytes[at + index] as number) << (8 * (index % 4));
    if (index < 4) HASH.xor(0, shifted);
    else HASH.xor(shifted, 0);
  }
  if (at < end) HASH.multiply();
  return HASH.xorShifted().multiply().xorShifted();
}
