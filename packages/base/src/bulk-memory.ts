/**
 * Copies and compares long ranges, which may lie in shared memory. V8 accesses such memory in words if both ranges are
 * equally aligned, and otherwise byte by byte, which takes eight times as long as `memcpy`. A thread with real ports
 * therefore replaces these functions with its runtime's. The results are the same.
 */
export interface BulkMemory {
  /** The arrays must have the same length, and must not overlap. */
  copy(from: Uint8Array, into: Uint8Array): void;
  /** The arrays must have the same length. */
  equal(a: Uint8Array, b: Uint8Array): boolean;
}

export const bulkMemory: BulkMemory = {
  copy: (from, into) => into.set(from),
  equal: (a, b) => a.every((byte, at) => byte === b[at]),
};
