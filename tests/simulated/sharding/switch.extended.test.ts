/** Databases with data change their layout while they serve. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  runRestartOnOutdatedDiskScenario,
  runOnlineShardingWorkload,
  FAULT_KINDS_DURING_SHARDING,
} from '@torc/sim/workloads/online-sharding';

for (const members of [3, 5]) {
  test(`unsharding and sharding on ${members} members fail no command and delay none for a second`, async () => {
    const { acknowledgedWrites, violations } = await runOnlineShardingWorkload({
      seed: 1,
      members,
      changes: 2,
      faults: [],
    });
    assert.deepEqual(violations, []);
    assert.ok(acknowledgedWrites >= 50, `only ${acknowledgedWrites} writes were acknowledged`);
  });

  test(`unsharding and sharding on ${members} members lose no write under faults`, async () => {
    const { attemptsGivenUp, violations } = await runOnlineShardingWorkload({
      seed: 1,
      members,
      changes: members === 3 ? 12 : 4,
      faults: FAULT_KINDS_DURING_SHARDING,
    });
    assert.deepEqual(violations, []);
    assert.ok(attemptsGivenUp > 0);
  });
}

test('a member restarted on a disk image from before resharding receives the writes that it lacks', async () => {
  assert.deepEqual(await runRestartOnOutdatedDiskScenario(1), []);
});
