/** The start of a rebuild is spread over many event-loop turns. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

test('a leader that rebuilds a follower takes at most four partition snapshots per event-loop turn', async (t) => {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'transfer turns',
    members: nodesInDc('a', 3),
    partitionBits: 6,
  });
  const { random, world } = cluster;
  const [leader, emptied] = [cluster.sim('a1'), cluster.sim('a3')];
  await world.pass(2500);
  // The node has enough data for a table transfer, but each partition has too little.
  for (let key = 0; key < 100; key += 1) {
    const value = Array.from({ length: 600 }, () => random.below(2 ** 32).toString(36)).join('');
    await cluster.write('a1', `key${key}`, value, 'quorum');
  }
  const { engine } = leader.running.node;
  await world.settle(engine.flush());
  const take = engine.snapshots.take.bind(engine.snapshots);
  const snapshots = { all: 0, inTurn: 0, maxInTurn: 0 };
  t.mock.method(engine.snapshots, 'take', () => {
    if (snapshots.inTurn === 0) leader.clock.onTurnEnd(() => (snapshots.inTurn = 0));
    snapshots.all += 1;
    snapshots.inTurn += 1;
    snapshots.maxInTurn = Math.max(snapshots.maxInTurn, snapshots.inTurn);
    return take();
  });
  emptied.loseDisk();
  await world.settle(emptied.start());
  await world.pass(5000);
  assert.ok(snapshots.all >= 16, `only ${snapshots.all} partitions were inspected`);
  assert.ok(snapshots.maxInTurn <= 4, `${snapshots.maxInTurn} partitions were inspected in one turn`);
});
