/** Tests that no write is lost in a rebalance that moves most partitions, some of them by a majority of replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import { followersPerLeader } from '@torc/cluster/placement/groups/follower-counts';
import type { Topology } from '@torc/cluster/topology/topology';
import { SEED } from '@torc/testkit/seed';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import type { SimMember } from '@torc/sim/cluster/sim-member';

const WITHIN_MS = 120_000;
const STRICT = { db: 0, isPlain: true, level: 'strict' } as const;

function rowsOf({ classes }: Topology): number[][] {
  return classes.flatMap(({ placements }) => placements.map(({ replicas }) => replicas.map(({ actor }) => actor)));
}

test('a rebalance that moves most partitions loses no write, even if a member crashes', async () => {
  const { world, random } = new SimRing({ ...SMALL_SHARDED, seed: SEED, nodes: 13, partitionBits: 7 });
  const [first, ...others] = world.members as [SimMember, ...SimMember[]];
  const before = rowsOf(world.topology);
  const acknowledged: string[] = [];
  let writes = 0;
  const write = async (): Promise<void> => {
    writes += 1;
    const key = `key-${writes}`;
    const { outcome } = await world.settle(first.ask({ ...STRICT, kind: 'write', key, value: key }));
    if (outcome === 'applied') acknowledged.push(key);
  };
  await world.start();
  await world.pass(1000);
  while (writes < 200) await write();
  await world.settle(callMembershipApi(first, (growth) => growth.apply({ kind: 'rebalance' })));
  const victim = random.pick(others);
  for (let ms = 0; ms < WITHIN_MS && convergenceProblems(world, []).length > 0; ms += 50) {
    if (ms === 1000) {
      assert.equal(unfinishedMemberChanges(world.topology).length, 1, 'the crash comes while replicas move');
      victim.crash('dropped');
    }
    if (ms === 2000) await world.settle(victim.start());
    await write();
    await world.pass(50);
  }
  assert.deepEqual(
    convergenceProblems(
      world,
      acknowledged.map((key) => ({ db: 0, key })),
    ),
    [],
  );
  const after = rowsOf(world.topology);
  assert.ok(followersPerLeader(after) <= 3);
  const movedCounts = after.map((row, partition) => row.filter((actor) => !before[partition]?.includes(actor)).length);
  assert.ok(2 * movedCounts.filter((count) => count > 0).length > after.length);
  assert.ok(movedCounts.some((count) => count >= 2));
  assert.ok(acknowledged.length > 200);
  for (const key of acknowledged)
    assert.deepEqual((await world.settle(first.ask({ ...STRICT, kind: 'read', key }))).values, [key]);
});
