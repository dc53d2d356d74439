/** Tests that a running ring reaches its replica groups, and keeps them when a member leaves. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MemberChangeRequest } from '@torc/cluster/moves/requests';
import { countedRows } from '@torc/cluster/placement/fault-tolerance';
import { followersPerLeader } from '@torc/cluster/placement/groups/follower-counts';
import { isNearlyEmpty, regroupNewRing } from '@torc/control/moves/new-ring';
import { moveStatus } from '@torc/control/status/move-status';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';

const STRICT = { db: 0, isPlain: true, level: 'strict' } as const;

test('the status suggests a rebalance, which leaves two followers for each leader, as does a later removal', async () => {
  const { world } = await SimRing.start({ ...SMALL_SHARDED, nodes: 8, partitionBits: 6 });
  const [first = assert.fail(), leaver = assert.fail()] = world.members;
  const keys: string[] = [];
  const applyUnderWrites = async (request: MemberChangeRequest) => {
    await world.settle(callMembershipApi(first, (api) => api.apply(request)));
    while (convergenceProblems(world, []).length > 0) {
      const key = `key-${keys.length}`;
      assert.equal((await world.settle(first.ask({ ...STRICT, kind: 'write', key, value: key }))).outcome, 'applied');
      assert.ok(keys.push(key) < 600, 'the change has not ended');
      await world.pass(100);
    }
    assert.ok(followersPerLeader(countedRows(world.topology)) < 2.5);
    assert.equal(moveStatus(first.running).excessiveFollowers, undefined);
  };
  await world.until(() => moveStatus(first.running).excessiveFollowers !== undefined, { withinMs: 5000 });
  await applyUnderWrites({ kind: 'rebalance' });
  await applyUnderWrites({ kind: 'remove', node: leaver.id });
  assert.equal(world.topology.members.length, 7);
  for (const key of keys)
    assert.deepEqual((await world.settle(first.ask({ ...STRICT, kind: 'read', key }))).values, [key]);
});

test('a new ring regroups once, when all of its members are up', async () => {
  const ring = await SimRing.start({ ...SMALL_SHARDED, nodes: 6, partitionBits: 7 });
  const { world } = ring;
  const regroup = () => Promise.all(world.members.map(({ running, clock }) => regroupNewRing(running, clock)));
  const cut = ring.cutOff(world.members.at(-1)?.id ?? '');
  await world.pass(10_000);
  assert.equal(await world.settle(isNearlyEmpty(world.members[0]?.running ?? assert.fail())), undefined);
  const regrouping = regroup();
  await world.pass(5000);
  assert.deepEqual(world.topology.changes ?? [], []);
  cut.heal();
  await world.settle(regrouping);
  await world.until(() => world.topology.changes?.[0]?.state === 'done', { withinMs: 60_000 });
  assert.ok(followersPerLeader(countedRows(world.topology)) < 2.5);
  await world.settle(regroup());
  assert.equal(world.topology.changes?.length, 1);
});

test('without clients, the preferred replicas lead as soon as a new ring has regrouped', async () => {
  const { world } = await SimRing.start({ ...SMALL_SHARDED, nodes: 6, partitionBits: 7 });
  await world.settle(Promise.all(world.members.map(({ running, clock }) => regroupNewRing(running, clock))));
  await world.until(() => world.topology.changes?.[0]?.state === 'done', { withinMs: 60_000 });
  await world.pass(1000);
  for (const { running, actor } of world.members) {
    const placements = world.topology.classes[0]?.placements ?? assert.fail();
    for (const [partition, { replicas }] of placements.entries())
      if (replicas[0]?.actor === actor) assert.equal(running.leaders.leadership?.leaderOf(partition), actor);
  }
});
