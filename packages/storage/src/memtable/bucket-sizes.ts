/** Estimates how many of a memtable's bytes belong to each bucket. It samples entries, so that writes count nothing. */
import { offsetOfArenaRef } from './arena.ts';
import { entryBytes } from './entry-layout.ts';
import type { Memtable } from './memtable.ts';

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
  const { refs, stride, keyCount } = memtable.orderedKeys.sample(bucket, SAMPLES);
  const newest = refs.map((ref) => memtable.newestOf(ref));
  const bytes = newest.reduce((sum, ref) => sum + entryBytes(memtable.bytesOf(ref), offsetOfArenaRef(ref)), 0);
  return { keys: keyCount, bytes: stride * bytes, isExact: stride <= 1 };
}
