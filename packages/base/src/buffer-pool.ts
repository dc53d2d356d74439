/**
 * A pool that reuses byte buffers of medium size. Their memory lies outside the JavaScript heap, so allocating many
 * short-lived buffers causes page faults, and a full garbage collection for every few dozen MiB.
 *
 * The pool keeps only buffers whose size is a power of two, up to a limit on their total size. Larger buffers come from
 * `largeBuffers`, and others are left to the garbage collector.
 */
import { LARGE_BUFFER_BYTES, largeBuffers } from './large-buffers.ts';

const MIN_POOLED_BYTES = 8 * 1024;
const MAX_POOLED_BYTES = LARGE_BUFFER_BYTES;

export class BufferPool {
  /** The unused buffers. Element n lists those of 2^n bytes. */
  readonly #idle: Uint8Array[][] = Array.from({ length: exponentOf(MAX_POOLED_BYTES) + 1 }, () => []);
  readonly #limitBytes: number;
  #idleBytes = 0;

  constructor(limitBytes: number) {
    this.#limitBytes = limitBytes;
  }

  /** Returns a buffer of at least `minBytes` and less than twice that size. Its contents are arbitrary. */
  take(minBytes: number): Uint8Array {
    if (!isPooled(minBytes) || minBytes > this.#limitBytes) return largeBuffers.take(minBytes);
    const exponent = exponentOf(minBytes);
    const buffer = this.#idle[exponent]?.pop();
    if (buffer === undefined) return new Uint8Array(1 << exponent);
    this.#idleBytes -= buffer.length;
    return buffer;
  }

  /** Whether `take` would reuse a buffer of medium size. */
  hasIdle(minBytes: number): boolean {
    return (this.#idle[exponentOf(minBytes)]?.length ?? 0) > 0;
  }

  /** Returns a buffer to the pool. The caller must not use it, or a view of it, afterwards. */
  give(buffer: Uint8Array): void {
    const { length } = buffer;
    if (length > MAX_POOLED_BYTES) return largeBuffers.give(buffer);
    if (!isPooled(length) || length !== 1 << exponentOf(length) || this.#idleBytes + length > this.#limitBytes) return;
    this.#idle[exponentOf(length)]?.push(buffer);
    this.#idleBytes += length;
  }
}

function isPooled(sizeBytes: number): boolean {
  return sizeBytes >= MIN_POOLED_BYTES && sizeBytes <= MAX_POOLED_BYTES;
}

/** The base-2 logarithm, rounded up. */
function exponentOf(sizeBytes: number): number {
  return 32 - Math.clz32(sizeBytes - 1);
}
