/**
 * The checksum of RDB files and DUMP payloads: CRC-64 with the Jones polynomial, reflected, with initial value 0 and no
 * final XOR. It is computed in two 32-bit halves, eight bytes at a time.
 */
import { dataViewOf, writeU32 } from '@torc/base/bytes';

const POLYNOMIAL_LOW = 0xac4bc9b5;
const POLYNOMIAL_HIGH = 0x95ac9329;

/** Entry `256 * n + byte` is the checksum of `byte` followed by `n` zeros. */
const LOW = new Int32Array(8 * 256);
const HIGH = new Int32Array(8 * 256);
for (let byte = 0; byte < 256; byte += 1) {
  let low = byte;
  let high = 0;
  for (let zeros = 0; zeros < 8; zeros += 1) {
    for (let bit = 0; bit < 8; bit += 1) {
      const mask = -(low & 1);
      low = ((low >>> 1) | (high << 31)) ^ (POLYNOMIAL_LOW & mask);
      high = (high >>> 1) ^ (POLYNOMIAL_HIGH & mask);
    }
    LOW[256 * zeros + byte] = low;
    HIGH[256 * zeros + byte] = high;
  }
}

export class Crc64 {
  #low = 0;
  #high = 0;

  update(bytes: Uint8Array, start = 0, end: number = bytes.length): this {
    const words = dataViewOf(bytes);
    let low = this.#low;
    let high = this.#high;
    let at = start;
    for (; at + 8 <= end; at += 8) {
      const first = low ^ words.getInt32(at, true);
      const second = high ^ words.getInt32(at + 4, true);
      low = lookUp(LOW, 1024, first) ^ lookUp(LOW, 0, second);
      high = lookUp(HIGH, 1024, first) ^ lookUp(HIGH, 0, second);
    }
    for (; at < end; at += 1) {
      const index = (low ^ (bytes[at] as number)) & 0xff;
      low = ((low >>> 8) | (high << 24)) ^ (LOW[index] as number);
      high = (high >>> 8) ^ (HIGH[index] as number);
    }
    this.#low = low;
    this.#high = high;
    return this;
  }

  copy(): Crc64 {
    const copy = new Crc64();
    copy.#low = this.#low;
    copy.#high = this.#high;
    return copy;
  }

  /** Returns the checksum as it is stored: eight bytes, little-endian. */
  digest(): Uint8Array {
    const bytes = new Uint8Array(8);
    writeU32(bytes, 0, this.#low);
    writeU32(bytes, 4, this.#high);
    return bytes;
  }

  matches(stored: Uint8Array): boolean {
    return this.digest().every((byte, at) => byte === stored[at]);
  }
}

/** Combines the entries for the four bytes of a word. `base` is the start of the entries for its last byte. */
function lookUp(table: Int32Array, base: number, word: number): number {
  return (
    (table[base + 768 + (word & 0xff)] as number) ^
    (table[base + 512 + ((word >>> 8) & 0xff)] as number) ^
    (table[base + 256 + ((word >>> 16) & 0xff)] as number) ^
    (table[base + (word >>> 24)] as number)
  );
}
