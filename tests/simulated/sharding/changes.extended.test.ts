import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runEmptyDbShardingWorkload } from '@torc/sim/workloads/empty-database-sharding';

test('switching a mostly empty database loses no write while members crash or lose their disks', async () => {
  const { changes, violations, writes } = await runEmptyDbShardingWorkload({ seed: 1, hasFaults: true });
  assert.deepEqual(violations, []);
  assert.ok(changes >= 3 && writes >= 10, `only ${changes} changes and ${writes} writes succeeded`);
});
