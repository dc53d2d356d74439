/**
 * Tests the filter that covers the keys of many SSTables. It has no false negatives and few false positives, and is
 * replaced when it fills up with keys that no longer exist.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { GlobalKeyFilter } from '../../src/filter/global-key-filter.ts';

const MEMORY = 32 * 64 * 1024;
const BITS = 64 * 1024 * 8;

function fill(known: GlobalKeyFilter, seed: number, count: number): number[] {
  const random = new SimRandom(seed);
  return Array.from({ length: count }, () => {
    const hash = random.uint32();
    known.add(hash);
    return hash;
  });
}

test('the global key filter has no false negatives, and under 3 % false positives at 10 bits per key', () => {
  const known = GlobalKeyFilter.forMemory(MEMORY);
  const hashes = fill(new GlobalKeyFilter(known.buffer), 1, BITS / 10);
  assert.ok(hashes.every((hash) => known.mayHave(hash)));
  const random = new SimRandom(2);
  let passed = 0;
  for (let n = 0; n < 20_000; n += 1) if (known.mayHave(random.uint32())) passed += 1;
  assert.ok(passed > 0 && passed < 20_000 * 0.03, `${passed} of 20000 absent keys pass`);
});

test('a saturated engine-wide Bloom filter is replaced only if most of its keys have been deleted', () => {
  const known = GlobalKeyFilter.forMemory(MEMORY);
  fill(known, 1, BITS / 10);
  assert.equal(known.forEntries(10), known);
  fill(known, 2, BITS / 4);
  assert.equal(known.forEntries(BITS / 3), known);
  const fresh = known.forEntries(10);
  assert.notEqual(fresh, known);
  assert.equal(fresh.buffer.byteLength, known.buffer.byteLength);
  assert.ok(!fill(known, 1, 100).some((hash) => fresh.mayHave(hash)));
});
