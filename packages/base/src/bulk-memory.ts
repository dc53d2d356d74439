/**
 * Copies long ranges, which may lie in shared memory. V8 copies such memory in words if both ranges are equally
 * aligned, and otherwise byte by byte, which takes eight times as long as `memcpy`. A thread with real ports therefore
 * replaces this function with its runtime's.
 */
export const bulkMemory = {
  /** The arrays must have the same length, and must not overlap. */
  copy: (from: Uint8Array, into: Uint8Array): void => into.set(from),
};
