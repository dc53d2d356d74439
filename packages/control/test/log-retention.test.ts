/** A standalone node holds no commit log beyond what its engine needs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { logSegmentNumbers } from '@torc/storage/commit-log/names';
import { NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { joinRing } from '../src/compose.ts';

test('old commit log segments are still deleted after prepareRing() if replication is never started', async () => {
  const world = new NodeWorld();
  const node = await world.open();
  const topology = buildInitialTopology({
    members: [{ id: 'a', host: 'a', rack: 'r', dc: 'd', weight: 100 }],
    partitionBits: 1,
    classes: [{ name: 'main', replicaCount: 1, replicaCountByDc: [] }],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'main' }],
  });
  await world.scheduler.settle(
    node.prepareRing(joinRing({ actor: 1, topology, transport: () => assert.fail('not begun') })),
  );
  for (let round = 0; round < 3; round += 1) {
    world.write('key', 'value');
    await world.scheduler.settle(node.flush());
  }
  await world.pass(100);
  assert.equal(logSegmentNumbers(world.disk.list('')).length, 1);
});

test('a node accepts writes at once after replaying a log much larger than its memtable limit', async () => {
  const world = new NodeWorld();
  await world.open();
  for (let n = 0; n < 100; n += 1) world.write(`key ${n}`, 'v'.repeat(1000));
  await world.turn();
  await world.restart('dropped', 0, {
    ...TEST_NODE_OPTIONS,
    engine: { ...TEST_NODE_OPTIONS.engine, memtableBytes: 4096 },
  });
  world.write('next', 'v');
  assert.equal(world.node.engine.valueCount(0), 101);
});
