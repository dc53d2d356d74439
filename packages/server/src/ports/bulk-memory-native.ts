/** Makes the calling thread copy long ranges with `memcpy`. */
import { bulkMemory } from '@torc/base/bulk-memory';

export function useNativeBulkMemory(): void {
  bulkMemory.copy = copyByFilling;
}

/** `Buffer.copy` is as slow for shared memory as a typed array's `set`, but `Buffer.fill` is not. */
function copyByFilling(from: Uint8Array, into: Uint8Array): void {
  Buffer.from(into.buffer, into.byteOffset, into.length).fill(from);
}
