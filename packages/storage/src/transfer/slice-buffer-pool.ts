/**
 * A pool of shared buffers for the slices of a table transfer, which the worker thread reads in place. With a new array
 * per slice, a node that is receiving replicas would spend half of its time on full garbage collections.
 */

/**
 * Maximum number of pooled buffers for incoming SSTable data. This many are enough to receive from four nodes at once.
 * If no pooled buffer is free, or a message is too large for one, the message is copied to a newly allocated array.
 */
const MAX_BUFFERS = 16;
const BUFFER_BYTES = 512 * 1024;

export class TransferSliceBufferPool {
  readonly #spare: SharedArrayBuffer[] = [];
  #made = 0;

  /** Returns a copy of the slice, which is valid until `release`. */
  hold(slice: Uint8Array): Uint8Array {
    const room = slice.length > BUFFER_BYTES ? undefined : (this.#spare.pop() ?? this.#make());
    const held = room === undefined ? new Uint8Array(slice.length) : new Uint8Array(room, 0, slice.length);
    held.set(slice);
    return held;
  }

  release({ buffer }: Uint8Array): void {
    if (buffer instanceof SharedArrayBuffer) this.#spare.push(buffer);
  }

  #make(): SharedArrayBuffer | undefined {
    if (this.#made === MAX_BUFFERS) return undefined;
    this.#made += 1;
    return new SharedArrayBuffer(BUFFER_BYTES);
  }
}
