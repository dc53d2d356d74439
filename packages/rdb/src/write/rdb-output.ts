/** A buffer that encodes the lengths, strings and times of the RDB format. It does not compress strings. */
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes, writeU32BigEndian } from '@torc/base/bytes';
import { LENGTH_ENCODING_PREFIX } from '../format.ts';

/** An unsigned 64-bit integer. */
export type Uint64 = number | bigint;

export class RdbOutput extends ByteWriter {
  length(value: Uint64): void {
    const near = Number(value);
    if (near < 0x40) this.u8(near);
    else if (near < 0x4000) {
      this.u8(LENGTH_ENCODING_PREFIX.length14 | (near >>> 8));
      this.u8(near & 0xff);
    } else if (near <= 0xffffffff) {
      this.u8(LENGTH_ENCODING_PREFIX.length32);
      this.#u32BigEndian(near);
    } else {
      this.u8(LENGTH_ENCODING_PREFIX.length64);
      this.u64BigEndian(value);
    }
  }

  string(bytes: Uint8Array, start = 0, end: number = bytes.length): void {
    this.length(end - start);
    const at = this.grow(end - start);
    copyBytes(bytes, start, end, this.bytes, at);
  }

  timeMs(timeMs: number): void {
    this.u53(timeMs);
  }

  u64BigEndian(value: Uint64): void {
    this.#u32BigEndian(Number(BigInt(value) >> 32n));
    this.#u32BigEndian(Number(BigInt.asUintN(32, BigInt(value))));
  }

  #u32BigEndian(value: number): void {
    const at = this.grow(4);
    writeU32BigEndian(this.bytes, at, value);
  }
}
