/** Collections that were renamed across slots survive the sharding of their database. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runRenameWhileSharding } from '@torc/sim/workloads/rename-while-sharding';

for (const members of [3, 5]) {
  for (const hasCrashes of [false, true]) {
    test(`renamed lists survive sharding on ${members} members${hasCrashes ? ' with leader crashes' : ''}`, async () => {
      for (const seed of [1, 2, 3]) {
        const { violations, relocated } = await runRenameWhileSharding({ seed, members, hasCrashes });
        assert.deepEqual(violations, [], `seed ${seed}`);
        assert.ok(relocated > 0, `seed ${seed} relocated nothing`);
      }
    });
  }
}
