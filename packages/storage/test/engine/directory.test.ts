/** Tests that a data directory in the first on-disk format with SSTables still opens with all of its data. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectedListing, keysOf, listingOf, countListedValues, worldFromFixture } from '../support/directory.ts';

test('a data directory in the first SSTable format opens, flushes and compacts with all its data', async () => {
  const expected = expectedListing('directory-1');
  const world = worldFromFixture('directory-1');
  const engine = await world.open();
  const runs = engine.parts.versionSet.current.runs;
  assert.ok(runs.some(({ rank }) => rank === 0) && runs.length > 1);
  assert.ok(runs.some(({ tables }) => tables.some(({ placed }) => placed.holes.length > 0)));
  assert.ok(engine.recovery.keys > 0);
  for (const when of ['opened', 'flushed', 'compacted'] as const) {
    if (when === 'flushed') await world.scheduler.settle(engine.flush());
    if (when === 'compacted') await world.scheduler.settle(engine.compact());
    assert.deepEqual(listingOf(engine, expected), expected, when);
    for (const bucket of [0, 1, 2]) assert.equal(engine.valueCount(bucket), countListedValues(expected, bucket), when);
    assert.equal(keysOf(engine).length, expected.filter((line) => !line.startsWith('state')).length, when);
  }
});
