/**
 * Allocates small byte arrays from a shared slab. A request needs about a dozen small arrays, and allocating and
 * collecting a separate buffer for each costs several times as much as copying its bytes.
 *
 * A retained array keeps its whole 8 KiB slab alive, so use this only for data that lives as long as a request. Copy
 * with `slice` anything that is kept longer or returned to a user of the library.
 */
import { ByteRange } from './byte-range.ts';
import { copyBetweenDataViews, copyBytes, dataViewOf } from './bytes.ts';
import { largeBuffers } from './large-buffers.ts';

const SLAB_BYTES = 8192;
/**
 * The largest array, in bytes, that is allocated from the shared slab. Longer arrays get their own buffer, which limits
 * the space wasted at the end of a slab.
 */
export const MAX_SLAB_ARRAY_BYTES = 1024;

let slab = new Uint8Array(SLAB_BYTES);
let slabWords = dataViewOf(slab);
let used = 0;

/** Returns `length` zeroed bytes. Slab memory is never reused. */
export function allocateSlabBytes(length: number): Uint8Array {
  if (length > MAX_SLAB_ARRAY_BYTES) return largeBuffers.allocateUnpooled(length);
  const start = reserve(length);
  return slab.subarray(start, used);
}

/**
 * Allocates `length` zeroed bytes from the shared slab. Returns them as a `ByteRange`, which is cheaper to create than
 * a typed-array view.
 */
export function allocateSlabByteRange(length: number): ByteRange {
  if (length > MAX_SLAB_ARRAY_BYTES) return ByteRange.of(largeBuffers.allocateUnpooled(length));
  const start = reserve(length);
  return new ByteRange(slab, slabWords, start, used);
}

export function copyToSlab(bytes: Uint8Array, start: number, end: number): Uint8Array {
  const copy = allocateSlabBytes(end - start);
  // Avoid `set`, which copies unaligned shared memory, such as a memtable's, byte by byte.
  if (copy.length > MAX_SLAB_ARRAY_BYTES) copyBetweenDataViews(dataViewOf(bytes), start, end, dataViewOf(copy), 0);
  else copyBytes(bytes, start, end, copy, 0);
  return copy;
}

function reserve(length: number): number {
  if (length > SLAB_BYTES - used) {
    slab = new Uint8Array(SLAB_BYTES);
    slabWords = dataViewOf(slab);
    used = 0;
  }
  used += length;
  return used - length;
}
