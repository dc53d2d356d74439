/** The estimate of each bucket's share of a memtable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EngineKey } from '../../src/key.ts';
import { estimateBucketSizes } from '../../src/memtable/bucket-sizes.ts';
import { ChunkPool } from '../../src/memtable/chunk-pool.ts';
import { Memtable } from '../../src/memtable/memtable.ts';

/** Returns the growth of the memtable's live bytes. */
function write(memtable: Memtable, bucket: number, keys: number, recordBytes: number, batch = 1): number {
  const before = memtable.liveBytes;
  for (let at = 0; at < keys; at += 1) {
    const name = Buffer.from(`key:${at}`);
    const key = new EngineKey().pointAt(bucket, name, 0, name.length);
    const found = memtable.find(key);
    memtable.publish(memtable.stage(key, found, recordBytes, batch, false), key, found, batch);
  }
  return memtable.liveBytes - before;
}

test('a small bucket has its exact size, without replaced and undone entries', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const bytes = write(memtable, 3, 100, 50) + write(memtable, 3, 10, 5000);
  write(memtable, 3, 200, 900, 2);
  write(memtable, 4, 5, 900, 2);
  memtable.undoBatch(2);
  const sizes = estimateBucketSizes(memtable);
  assert.deepEqual([sizes.get(3)?.bytes, sizes.get(4)?.bytes], [bytes, 0]);
});

test('large buckets are estimated closely', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const sizes = [write(memtable, 0, 20_000, 40), write(memtable, 1, 3000, 1000), write(memtable, 2, 1, 100_000)];
  const estimates = estimateBucketSizes(memtable);
  for (const [bucket, bytes] of sizes.entries())
    assert.ok(Math.abs(Number(estimates.get(bucket)?.bytes) / bytes - 1) < 0.02, `bucket ${bucket}`);
});

test('a single large bucket has its exact size, even if one value dominates it', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const bytes = write(memtable, 0, 5000, 40) + write(memtable, 0, 1, 2_000_000);
  assert.equal(estimateBucketSizes(memtable).get(0)?.bytes, bytes);
});
