/** Estimates how many of a memtable's bytes belong to each bucket. It samples entries, so that writes count nothing. */
import { offsetOfArenaRef } from './arena.ts';
import { entryBytes } from './entry-layout.ts';
import type { Memtable } from './memtable.ts';
import { INDEX_KEY_RANGES_PER_BUCKET } from './ordered-key-index.ts';

/** The maximum number of entries that are read in each bucket. */
const SAMPLES = 256;

export interface BucketSize {
  readonly keys: number;
  readonly bytes: number;
}

/**
 * Returns the size of the newest entries, including tombstones, by bucket. Buckets with few keys are exact.
 * The others share the remaining bytes, so a rare large value cannot distort the total.
 */
export function estimateBucketSizes(memtable: Memtable): Map<number, BucketSize> {
  const samples = memtable.orderedKeys.buckets.map((bucket) => ({ bucket, ...sample(memtable, bucket) }));
  const total = (isExact: boolean): number =>
    samples.reduce((sum, one) => sum + (one.isExact === isExact ? one.bytes : 0), 0);
  const scale = (memtable.liveBytes - total(true)) / total(false);
  return new Map(
    samples.map(({ bucket, keys, bytes, isExact }) => [
      bucket,
      { keys, bytes: isExact ? bytes : Math.round(scale * bytes) },
    ]),
  );
}

function sample(memtable: Memtable, bucket: number): BucketSize & { readonly isExact: boolean } {
  const parts = Array.from({ length: INDEX_KEY_RANGES_PER_BUCKET }, (_, part) =>
    memtable.orderedKeys.get(bucket, part),
  ).filter((keys) => keys !== undefined);
  const keyCount = parts.reduce((sum, { count }) => sum + count, 0);
  const stride = Math.ceil(keyCount / SAMPLES);
  let [bytes, at] = [0, 0];
  for (const keys of parts) {
    for (; at < keys.count; at += stride) {
      const ref = memtable.newestOf(keys.addedAt(at));
      bytes += stride * entryBytes(memtable.bytesOf(ref), offsetOfArenaRef(ref));
    }
    at -= keys.count;
  }
  return { keys: keyCount, bytes, isExact: stride <= 1 };
}
