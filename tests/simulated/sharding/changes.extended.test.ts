import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DatabaseApi } from '@torc/node/layout/database-api';
import { MembershipApi } from '@torc/node/moves/membership-api';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { runEmptyDbShardingWorkload } from '@torc/sim/workloads/empty-database-sharding';
import type { SimMember } from '@torc/sim/cluster/sim-member';

for (const lacksSwitches of [false, true]) {
  test(`${lacksSwitches ? 'closing' : 'switching'} a mostly empty database loses no write while members crash or lose their disks`, async () => {
    const { changes, violations, writes } = await runEmptyDbShardingWorkload({
      seed: 1,
      hasFaults: true,
      lacksSwitches,
    });
    assert.deepEqual(violations, []);
    assert.ok(changes >= 3 && writes >= 10, `only ${changes} changes and ${writes} writes succeeded`);
  });
}

test('a database cannot be unsharded while a member runs an earlier release', async () => {
  const { world } = new SimRing({ ...SMALL_SHARDED, partitionBits: 2 });
  const [at, old] = world.members as [SimMember, SimMember];
  old.lacks = ['databases', 'layout-changes'];
  await world.start();
  await world.pass(2500);
  const api = new DatabaseApi(at.running, new MembershipApi(at.running, at.clock), at.clock);
  const before = world.topology;
  const refusal = await world.settle(at.serve(() => api.setLayout([0], 'unsharded')));
  assert.match(JSON.stringify(refusal), /n2 runs a release without unsharded databases: upgrade/);
  assert.deepEqual(world.topology, before);
});
