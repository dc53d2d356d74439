/** A ring that grows, first without and then with an order to shard, while a member crashes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runGrowingRingScenario } from '@torc/sim/workloads/growing-ring';

test('growth shards exactly the database that it is told to, and loses no key', async () => {
  for (let seed = 0; seed < 8; seed += 1) assert.deepEqual(await runGrowingRingScenario(seed), [], `seed ${seed}`);
});
