/** A reusable buffer for tree keys that consist of a fixed-size number, such as a hash or a score, and a name. */
import { ByteRange } from '@torc/base/byte-range';
import { readU32BigEndian, writeU32BigEndian } from '@torc/base/bytes';
import { ByteSpan } from './pages/span.ts';

const BUFFER_BYTES = 1024;

export class CompositeTreeKeyBuffer {
  readonly #buffer = ByteRange.of(new Uint8Array(BUFFER_BYTES));

  /**
   * Returns a key that starts with `leadingBytes` for the caller to fill, followed by `name`. It starts at offset 0,
   * has `words`, and is valid until the next call.
   */
  keyOf(leadingBytes: number, name: ByteSpan): ByteSpan {
    const length = leadingBytes + name.end - name.start;
    const { bytes, words } = length <= BUFFER_BYTES ? this.#buffer : ByteRange.of(new Uint8Array(length));
    name.copyTo(bytes, words, leadingBytes);
    return new ByteSpan(bytes, 0, length, words);
  }
}

/** The numbers in keys are big-endian, so that the keys sort by them. */
export function readU48(bytes: Uint8Array, at: number): number {
  return readU32BigEndian(bytes, at) * 0x10000 + (bytes[at + 4] as number) * 0x100 + (bytes[at + 5] as number);
}

export function writeU48(bytes: Uint8Array, at: number, number: number): void {
  writeU32BigEndian(bytes, at, Math.floor(number / 0x10000));
  bytes[at + 4] = number >>> 8;
  bytes[at + 5] = number;
}
