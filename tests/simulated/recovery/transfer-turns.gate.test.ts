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
  const emptied = cluster.sim('a3');
  await world.pass(2500);
  // Each node has enough data for a table transfer, but each partition has too little.
  for (let key = 0; key < 100; key += 1) {
    const value = Array.from({ length: 600 }, () => random.below(2 ** 32).toString(36)).join('');
    await cluster.write('a1', `key${key}`, value, 'quorum');
  }
  const snapshots = { all: 0, maxInTurn: 0 };
  // Either of the other nodes may lead the partitions once the disk is lost.
  for (const { clock, running } of [cluster.sim('a1'), cluster.sim('a2')]) {
    const { engine } = running.node;
    await world.settle(engine.flush());
    const take = engine.snapshots.take.bind(engine.snapshots);
    let inTurn = 0;
    t.mock.method(engine.snapshots, 'take', () => {
      if (inTurn === 0) clock.onTurnEnd(() => (inTurn = 0));
      snapshots.all += 1;
      inTurn += 1;
      snapshots.maxInTurn = Math.max(snapshots.maxInTurn, inTurn);
      return take();
    });
  }
  emptied.loseDisk();
  await world.settle(emptied.start());
  await world.pass(5000);
  assert.ok(snapshots.all >= 16, `only ${snapshots.all} partitions were inspected`);
  assert.ok(snapshots.maxInTurn <= 4, `${snapshots.maxInTurn} partitions were inspected in one turn`);
});
