/**
 * Compacts the writes of a `WriteSet`, so that a key that a transaction or script overwrites takes memory only once.
 */
import type { PendingWrite } from './write-set.ts';

/**
 * Removes the replaced writes that follow a savepoint from the list, and their keys and values from `buffer`. Returns
 * the last write for each hash.
 */
export function removeReplacedWrites(
  writes: PendingWrite[],
  buffer: Uint8Array,
  savepoint: number,
  keptBytesOf: (replaced: PendingWrite) => number,
): Map<number, PendingWrite> {
  // The draft of a head may name pages that the collector must free, and an expired value must be reported.
  const isRemoved = (write: PendingWrite): boolean =>
    write.isReplaced && write.savepoint >= savepoint && write.draft === undefined && write.expired === undefined;
  const latest = new Map<number, PendingWrite>();
  let [count, end, replacedBytes] = [0, 0, 0];
  for (const write of writes) {
    // A removed predecessor has already been linked to the last write that is kept.
    if (write.previous !== undefined && isRemoved(write.previous)) write.previous = write.previous.previous;
    if (isRemoved(write)) continue;
    const shift = write.keyStart - end;
    if (shift > 0) buffer.copyWithin(end, write.keyStart, write.valueEnd);
    write.keyStart = end;
    write.valueStart -= shift;
    end = write.valueEnd -= shift;
    write.replacedBytes = replacedBytes += write.previous === undefined ? 0 : keptBytesOf(write.previous);
    write.collision = latest.get(write.hash);
    latest.set(write.hash, write);
    writes[count] = write;
    count += 1;
  }
  writes.length = count;
  return latest;
}
