/**
 * Memory for slices that wait for the worker, which reads them in place. With an array for each slice, a node that is
 * being filled would spend half of its time on full collections.
 */

/** Enough for four leaders that send at once. Further slices, and larger ones, get arrays of their own. */
const MAX_ROOMS = 16;
const ROOM_BYTES = 512 * 1024;

export class SliceRooms {
  readonly #spare: SharedArrayBuffer[] = [];
  #made = 0;

  /** A copy, which stays as it is until `release`. */
  hold(slice: Uint8Array): Uint8Array {
    const room = slice.length > ROOM_BYTES ? undefined : (this.#spare.pop() ?? this.#make());
    const held = room === undefined ? new Uint8Array(slice.length) : new Uint8Array(room, 0, slice.length);
    held.set(slice);
    return held;
  }

  release({ buffer }: Uint8Array): void {
    if (buffer instanceof SharedArrayBuffer) this.#spare.push(buffer);
  }

  #make(): SharedArrayBuffer | undefined {
    if (this.#made === MAX_ROOMS) return undefined;
    this.#made += 1;
    return new SharedArrayBuffer(ROOM_BYTES);
  }
}
