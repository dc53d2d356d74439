/** A buffer for JSON text that refuses to grow beyond a limit, because a short command can ask for a huge result. */
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes, writeLatin1 } from '@torc/base/bytes';
import { JsonLimitError, MAX_DOCUMENT_BYTES } from './limits.ts';
import { STEP_BYTES } from './steps.ts';

/** The cost of one write, in copied bytes. */
const WRITE_BYTES = 16;

export class JsonWriter extends ByteWriter {
  readonly #maxBytes: number;
  #workBytes = 0;

  constructor(expectedBytes: number, maxBytes: number = MAX_DOCUMENT_BYTES) {
    super(Math.min(expectedBytes, maxBytes));
    this.#maxBytes = maxBytes;
  }

  copy(from: Uint8Array, start: number, end: number): void {
    const at = this.grow(end - start);
    copyBytes(from, start, end, this.bytes, at);
  }

  ascii(text: string): void {
    const at = this.grow(text.length);
    writeLatin1(this.bytes, at, text);
  }

  /** Returns true once for each step of work that was written. */
  shouldYield(): boolean {
    if (this.#workBytes < STEP_BYTES) return false;
    this.#workBytes = 0;
    return true;
  }

  override grow(moreBytes: number): number {
    if (this.end + moreBytes > this.#maxBytes) {
      throw new JsonLimitError(`the resulting JSON text would exceed the limit of ${this.#maxBytes} bytes`);
    }
    this.#workBytes += moreBytes + WRITE_BYTES;
    return super.grow(moreBytes);
  }
}
