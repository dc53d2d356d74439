/**
 * Computes how a write changes the live bytes, which eviction compares with a database's budget. A key counts with the
 * size of its name plus that of its record. A tombstone counts as 0.
 */
import { winningSiblingExpiresAtMs, winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import { KEY_COUNT_DECREMENT, KEY_COUNT_UNCHANGED } from './commit-log/entry.ts';
import type { EngineKey } from './key.ts';
import type { Memtable } from './memtable/memtable.ts';

/** `deltaBytes` is wrong on a follower, which does not read the old record. A listener must not use the engine. */
export type ResizeListener = (bucket: number, position: number, deltaBytes: number, hasExpiry: boolean) => void;

/**
 * Reports the write of the record at `ref`. `change` is its effect on the count of live keys, and `oldBytes` is the
 * size of the record that it replaced. For `extraBytes`, see `Engine.extraBytesOf`.
 */
export function reportResize(
  listener: ResizeListener,
  memtable: Memtable,
  ref: number,
  { bucket, position, start, end }: EngineKey,
  change: number,
  oldBytes: number,
  extraBytes: number,
): void {
  const bytes = memtable.bytesOf(ref);
  const at = memtable.recordAt(ref);
  const isValue = !winningSiblingIsTombstone(bytes, at);
  const wasValue = change === KEY_COUNT_UNCHANGED ? isValue : change === KEY_COUNT_DECREMENT;
  const addedBytes = isValue ? end - start + memtable.recordBytes(ref) + extraBytes : 0;
  const removedBytes = wasValue ? end - start + oldBytes : 0;
  listener(bucket, position, addedBytes - removedBytes, winningSiblingExpiresAtMs(bytes, at) !== 0);
}
