/** An automatic request to shard database 0 stops at a use that would fail, and an operator's request does not. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { SHARD_ON_GROWTH_LABEL } from '@torc/cluster/layout/shard-on-growth';
import { DatabaseApi } from '@torc/node/layout/database-api';
import { MembershipApi } from '@torc/node/moves/membership-api';
import { SimRing } from '@torc/testkit/sim-ring';
import type { SimMember } from '../../src/cluster/sim-member.ts';
import { runPipeline, BOTH_LAYOUTS } from '../databases/two-layouts.ts';

test('a past cross-slot RENAME blocks automatic sharding of database 0, but not manual sharding', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, n2] = world.members as [SimMember, SimMember];
  const growth = new MembershipApi(n1.running, n1.clock);
  const databases = new DatabaseApi(n1.running, growth, n1.clock);
  await world.settle(databases.setLayout([0], 'unsharded'));
  await world.settle(growth.setLabel(SHARD_ON_GROWTH_LABEL.key, SHARD_ON_GROWTH_LABEL.value));
  assert.deepEqual(await runPipeline(world, n2, 0, 'SET a 1', 'RENAME a b'), ['OK', 'OK']);

  assert.equal(await world.settle(databases.changeLayout([0], 'sharded', 3000)), 'pending');
  const [status] = await world.settle(databases.list());
  assert.match(status?.change?.obstacle ?? '', /has recorded uses that sharding may break/);

  await world.settle(databases.setLayout([0], 'sharded'));
  assert.equal(shardingLayoutOf(world.topology, 0), 'sharded');
  assert.deepEqual(await runPipeline(world, n2, 0, 'GET b'), ['1']);
});
