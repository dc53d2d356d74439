/** Tests hinted handoff when a replica has lost its disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { isMemberFullyRecovered, convergenceProblems } from '@torc/sim/cluster/convergence';

test('a hinted write at local_quorum survives a lost disk, once the other node that stored it is back', async () => {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'local fill',
    members: [...nodesInDc('a', 3), ...nodesInDc('b', 3)],
    replicaCount: 6,
    replicaCountByDc: ['a', 'b'].map((dc) => ({ dc, replicaCount: 3 })),
  });
  const { world } = cluster;
  await cluster.world.until(() => convergenceProblems(world, []).length === 0);
  const cut = cluster.cutOff('b1', 'b2', 'b3');
  cluster.sim('b3').crash('process');
  await world.pass(1500);
  assert.equal((await cluster.write('b1', 'k', 'v', 'local_quorum')).outcome, 'applied');
  // One holder of the hint is down, the other loses its disk, and all nodes that missed the write are back.
  cluster.sim('b1').crash('process');
  cluster.sim('b2').loseDisk();
  cut.heal();
  await world.settle(Promise.all([cluster.sim('b2').start(), cluster.sim('b3').start()]));
  await cluster.world.until(() => isMemberFullyRecovered(cluster.node('b2')));
  // A documented limitation: the leader restores a lost disk's records, but not its hints.
  assert.deepEqual(valuesOf(await cluster.read('b2', 'k', 'local_quorum')), []);
  await world.settle(cluster.sim('b1').start());
  await cluster.world.until(() => convergenceProblems(world, []).length === 0);
  assert.deepEqual(valuesOf(await cluster.read('b2', 'k', 'local_quorum')), ['v']);
});

for (const [name, aheadMs, restarts] of [
  ['a clock thirty seconds ahead', 30_000, 0],
  ['a clock two hours ahead', 7_200_000, 0],
  ['fifteen recent restarts', 0, 15],
] as const) {
  test(`a hinted write wins over an older write that it never saw, made by a node with ${name}`, async () => {
    const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'stamps', members: nodesInDc('a', 3) });
    const { world } = cluster;
    const ahead = cluster.sim('a1');
    ahead.clock.jumpWall(aheadMs);
    for (let n = 0; n < restarts; n += 1) {
      ahead.crash('process');
      await world.settle(ahead.start());
      assert.equal((await cluster.write('a1', 'other', 'v', 'one')).outcome, 'applied');
    }
    await cluster.world.until(() => convergenceProblems(world, []).length === 0);
    cluster.sim('a2').crash('process');
    await world.pass(1500);
    assert.equal((await cluster.write('a1', 'k', 'old', 'strict')).outcome, 'applied');
    cluster.sim('a3').loseDisk();
    // Cut this link, so that a2 can learn the old write's timestamp only through a3, which has lost its disk.
    world.disableRelays();
    world.network.cut([ahead.host], [cluster.sim('a2').host], 'stall');
    await world.settle(Promise.all([cluster.sim('a2').start(), cluster.sim('a3').start()]));
    await cluster.world.until(() => cluster.node('a2').ring.isRebuildingAnywhere);
    cluster.cutOff('a1');
    await world.pass(1200);
    assert.deepEqual(
      [cluster.storedValues('a2', 'k'), cluster.storedValues('a3', 'k')],
      [[], []],
      'the story wants both without it',
    );
    assert.equal((await cluster.write('a2', 'k', 'new', 'sloppy', { form: 'torc' })).isLeaderless, true);
    world.network.heal();
    await cluster.world.until(() => convergenceProblems(world, []).length === 0);
    assert.deepEqual(valuesOf(await cluster.read('a1', 'k', 'strict')), ['new']);
  });
}
