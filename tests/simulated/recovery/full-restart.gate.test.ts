/** Tests restarting all nodes of a cluster. Each node rebuilds its replication backlog from its commit log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimRing } from '@torc/testkit/sim-ring';
import { flushAndCompactAllMembers } from '@torc/sim/cluster/convergence';
import { assertStored, assertAllKeysRead, isCaughtUp, start, startRing, writeAll } from './ring.ts';

const ALL = ['a1', 'a2', 'a3'];

function copiesIn({ probe }: SimRing): number {
  return probe.counts.get('leader: a follower is copied') ?? 0;
}

async function stop(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  await cluster.world.settle(Promise.all(ids.map((id) => cluster.sim(id).stop())));
}

async function startAll(cluster: SimRing): Promise<void> {
  await start(cluster, ...ALL);
  await cluster.world.until(() => isCaughtUp(cluster));
  await cluster.world.pass(100);
}

for (const seed of [1, 2, 3]) {
  test(`after a clean restart of all nodes, no follower needs a full resync, seed ${seed}`, async () => {
    const cluster = await startRing(`whole restart ${seed}`);
    const before = copiesIn(cluster);
    await stop(cluster, ...ALL);
    await startAll(cluster);
    // Stop the nodes one at a time, so that the last two hold an election without the first.
    for (const id of ALL) await stop(cluster, id);
    await startAll(cluster);
    assert.equal(copiesIn(cluster), before);
    await assertAllKeysRead(cluster, 'a1', 'a');
  });
}

function crashAll(cluster: SimRing): void {
  for (const id of ALL) cluster.sim(id).crash('dropped');
}

/**
 * Starts a cluster whose keys are flushed to SSTables, and whose log limit is large enough for the test's later writes.
 */
async function flushedRing(seed: string): Promise<SimRing> {
  const cluster = await startRing(seed);
  await stop(cluster, ...ALL);
  const sizes = { memoryBytes: 1 << 20, memtableBytes: 1 << 17, segmentBytes: 1 << 16, logBytes: 1 << 20 };
  for (const id of ALL) cluster.sim(id).engineOptions = sizes;
  await startAll(cluster);
  await flushAndCompactAllMembers(cluster.world);
  await cluster.world.pass(1000);
  return cluster;
}

for (const seed of [1, 2]) {
  test(`after a crash of all nodes, no follower needs a full resync, seed ${seed}`, async () => {
    const cluster = await flushedRing(`whole crash ${seed}`);
    const before = copiesIn(cluster);
    await writeAll(cluster, 'a1', 'b');
    crashAll(cluster);
    await startAll(cluster);
    assertStored(cluster, 'a3', 'b');
    // Crash again when idle. The log then holds no writes, only an entry with the replication positions.
    await cluster.world.pass(1500);
    await flushAndCompactAllMembers(cluster.world);
    await cluster.world.pass(1000);
    crashAll(cluster);
    await startAll(cluster);
    assert.equal(copiesIn(cluster), before);
  });
}

test('a node that stopped before the last writes receives them after a restart of all nodes', async () => {
  const cluster = await startRing('stopped early');
  await stop(cluster, 'a3');
  await writeAll(cluster, 'a1', 'b');
  await cluster.world.pass(2000);
  await stop(cluster, 'a1', 'a2');
  await startAll(cluster);
  assertStored(cluster, 'a3', 'b');
});

test('a lagging replica catches up after all nodes crash, even if an earlier shutdown was clean', async () => {
  const cluster = await startRing('outdated note');
  await stop(cluster, ...ALL);
  await startAll(cluster);
  cluster.sim('a3').crash('process');
  await cluster.world.pass(2000);
  await writeAll(cluster, 'a1', 'b');
  await cluster.world.pass(5000);
  for (const id of ['a1', 'a2']) cluster.sim(id).crash('process');
  await startAll(cluster);
  assertStored(cluster, 'a3', 'b');
});
