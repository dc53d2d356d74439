/**
 * A pool of the large I/O buffers used to read and write whole tables. Without a pool, discarded buffers
 * would accumulate, because their memory is outside the JavaScript heap and rarely triggers garbage collection.
 *
 * A buffer may be returned to the pool only once, and must not be used afterwards. A buffer that is never returned is
 * garbage-collected.
 */
import { assert } from '@torc/base/assert';

export const IO_BUFFER_BYTES: number = 512 * 1024;

/**
 * Maximum number of I/O buffers kept in the pool. With 8 buffers, a compaction that merges up to about 8 sorted runs
 * need not allocate any.
 */
const MAX_POOLED_BUFFERS = 8;

/** Maximum memory that an idle worker retains in the pool. */
export const MAX_POOLED_BYTES: number = MAX_POOLED_BUFFERS * IO_BUFFER_BYTES;

export class IoBufferPool {
  readonly #spare: Uint8Array[] = [];

  get spares(): number {
    return this.#spare.length;
  }

  /** Returns a buffer of `IO_BUFFER_BYTES` with arbitrary contents. */
  take(): Uint8Array {
    return this.#spare.pop() ?? new Uint8Array(IO_BUFFER_BYTES);
  }

  give(buffer: Uint8Array): void {
    assert(
      buffer.length === IO_BUFFER_BYTES && !this.#spare.includes(buffer),
      'a pooled buffer must be returned whole and only once',
    );
    if (this.#spare.length < MAX_POOLED_BUFFERS) this.#spare.push(buffer);
  }
}
