import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPartitionSplitWorkload } from '@torc/sim/workloads/partition-split';

test('partitions split under load without failing a request or delaying one for 100 ms', async () => {
  const { failed, longestMs, violations } = await runPartitionSplitWorkload({ seed: 1, hasFaults: false });
  assert.deepEqual([violations, failed], [[], 0]);
  assert.ok(longestMs < 100, `a request waited for ${longestMs} ms`);
});

test('partition splits lose no write while members crash and are isolated', async () => {
  for (const seed of [1, 2]) {
    assert.deepEqual((await runPartitionSplitWorkload({ seed, hasFaults: true })).violations, [], `seed ${seed}`);
  }
});
