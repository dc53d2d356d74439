/**
 * Tests the filter that covers the keys of many SSTables. It has no false negatives and few false positives, grows
 * within its limit, and is replaced when it no longer rules keys out.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { BlockedBloomFilter } from '../../src/filter/blocked-bloom-filter.ts';
import { GlobalKeyFilter } from '../../src/filter/global-key-filter.ts';

const MIN_BYTES = 8192;
const LIMITS = { minBytes: MIN_BYTES, maxBytes: 8 * MIN_BYTES };

function filterFor(entries: number): GlobalKeyFilter {
  const filter = new GlobalKeyFilter(LIMITS);
  filter.reserve(entries);
  return filter;
}

/** Adds random keys as a job does. Returns a function that counts how many of them a filter lets pass. */
function fill(filter: GlobalKeyFilter, seed: number, count: number): (queried: GlobalKeyFilter) => number {
  const random = new SimRandom(seed);
  const hashes = Uint32Array.from({ length: count }, () => random.uint32());
  const positions = hashes.map(() => random.uint32());
  new BlockedBloomFilter(filter.buffer).addAll(hashes, positions, count);
  return (queried) => hashes.filter((hash, i) => queried.mayHave(hash, positions[i] as number)).length;
}

test('a filter that grows to its limit has no false negatives, and under 1 % false positives', () => {
  const filter = new GlobalKeyFilter(LIMITS);
  const sizes = new Set<number>();
  const batches = Array.from({ length: 64 }, (_, n) => {
    assert.equal(filter.replacement(500 * n), undefined);
    filter.reserve(500 * n);
    sizes.add(filter.sizeBytes / MIN_BYTES);
    return fill(filter, n + 1, 500);
  });
  assert.deepEqual([...sizes], [1, 3, 8]);
  for (const passed of batches) assert.equal(passed(filter), 500);
  const falsePositives = fill(filterFor(0), 99, 20_000)(filter);
  assert.ok(falsePositives > 0 && falsePositives < 200, `${falsePositives} of 20000 absent keys pass`);
});

test('an absent key with the hash of a present key is ruled out by its position', () => {
  const filter = filterFor(0);
  new BlockedBloomFilter(filter.buffer).addAll(Uint32Array.of(7), Uint32Array.of(1), 1);
  assert.deepEqual([filter.mayHave(7, 1), filter.mayHave(7, 2)], [true, false]);
});

test('a filter that deleted keys have saturated is replaced by an empty one', () => {
  const filter = filterFor(0);
  fill(filter, 1, MIN_BYTES);
  assert.equal(filter.replacement(10), undefined);
  fill(filter, 2, MIN_BYTES);
  assert.equal(filter.replacement(10)?.sizeBytes, 0);
});

test('a filter that live keys overflow stays within its limit, and is kept while it rules out most keys', () => {
  const entries = 2 * LIMITS.maxBytes;
  const filter = filterFor(entries);
  fill(filter, 1, entries);
  filter.reserve(2 * entries);
  assert.deepEqual([filter.sizeBytes, filter.replacement(entries)], [LIMITS.maxBytes, undefined]);
  assert.deepEqual([filter.canCover(entries), filter.canCover(2 * entries)], [true, false]);
  fill(filter, 2, entries);
  assert.equal(filter.replacement(2 * entries)?.sizeBytes, 0);
});

test('a filter is replaced if an older segment is saturated, as after a large import', () => {
  const entries = 2 * MIN_BYTES;
  const filter = filterFor(0);
  fill(filter, 1, entries);
  filter.reserve(entries);
  assert.equal(new BlockedBloomFilter(filter.buffer).setShare, 0);
  assert.equal(filter.replacement(entries)?.sizeBytes, 0);
});
