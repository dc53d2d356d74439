/** Implements `BulkMemory` with the `memcpy` and `memcmp` behind Node's buffers. */
import { type BulkMemory, bulkMemory } from '@torc/base/bulk-memory';

const NATIVE: BulkMemory = {
  // `Buffer.copy` is as slow for shared memory as a typed array's `set`.
  copy: (from, into) => void Buffer.prototype.fill.call(into, from),
  equal: (a, b) => Buffer.compare(a, b) === 0,
};

/** Applies to the calling thread. */
export function useNativeBulkMemory(): void {
  Object.assign(bulkMemory, NATIVE);
}
