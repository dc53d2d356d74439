import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runDoublingRing } from '../../src/bugs/doubling-ring.ts';

test('partitions double under load: no request fails, and none waits for a timer', async () => {
  const { failed, longestMs, violations } = await runDoublingRing({ seed: 1, hasFaults: false });
  assert.deepEqual([violations, failed], [[], 0]);
  assert.ok(longestMs < 100, `a request waited for ${longestMs} ms`);
});

test('partitions double while members crash and are cut off', async () => {
  for (const seed of [1, 2]) {
    assert.deepEqual((await runDoublingRing({ seed, hasFaults: true })).violations, [], `seed ${seed}`);
  }
});
