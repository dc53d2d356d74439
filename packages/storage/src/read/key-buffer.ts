/** A key of one's own: a copy that stays when the bytes it came from do not. Grows, and is reused. */
import { copyBytes, equalBytes } from '@torc/base/bytes';

const FIRST_BYTES = 64;
const NO_BYTES = new Uint8Array(0);

export class KeyBuffer {
  /** None until there is a key. */
  bytes: Uint8Array = NO_BYTES;
  /** Where the key ends; it begins at 0. */
  end = 0;

  /** `key` may lie in this buffer's own bytes. */
  set(key: Uint8Array, start: number, end: number): void {
    const length = end - start;
    const into = length <= this.bytes.length ? this.bytes : new Uint8Array(Math.max(FIRST_BYTES, 2 * length));
    copyBytes(key, start, end, into, 0);
    this.bytes = into;
    this.end = length;
  }

  equals(key: Uint8Array, start: number, end: number): boolean {
    return equalBytes(this.bytes, 0, this.end, key, start, end);
  }
}
