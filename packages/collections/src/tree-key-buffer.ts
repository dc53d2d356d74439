/** A reusable buffer for tree keys that consist of a fixed-size number, such as a hash or a score, and a name. */
import { ByteRange } from '@torc/base/byte-range';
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
