/** The claims of "N, W and R" in `docs/using/consistency.md`, under the failures that tell the cases apart. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordDataLoss } from '@torc/ring/membership/data-loss';
import { ringStatus } from '@torc/control/status/ring-status';
import { SimRing } from '@torc/testkit/sim-ring';

const FAILOVER_MS = 5000;

/**
 * Starts a ring in which the key `k` is `old` on all replicas. Returns three nodes: the leader, followers, then others.
 */
async function startRing(replicaCount: number): Promise<[SimRing, string, string, string]> {
  const ring = await SimRing.start({
    nodes: Math.max(3, replicaCount),
    replicaCount,
    partitionBits: 0,
    partitionsPerMember: 0,
  });
  assert.equal(await ask(ring, 'n1', 'all', 'SET k old'), 'OK');
  assert.equal(ring.replicas('k').length, replicaCount);
  const [first = '', second = '', third = ''] = new Set([ring.leader('k'), ...ring.replicas('k'), 'n1', 'n2', 'n3']);
  return [ring, first, second, third];
}

/** Returns the reply, or only the code of an error. */
async function ask(ring: SimRing, node: string, level: string, command: string): Promise<string> {
  const [, reply] = await ring.pipeline(node)(`TORC.LEVEL READ ${level} WRITE ${level}`, command);
  return String(reply).replace(/^-(\w+).*/, '$1');
}

async function cutOff(ring: SimRing, ...nodes: readonly string[]): Promise<() => Promise<void>> {
  const cut = ring.cutOff(...nodes);
  await ring.world.pass(FAILOVER_MS);
  return () => {
    cut.heal();
    return ring.world.pass(2 * FAILOVER_MS);
  };
}

test('W = N, R = 1: a lone replica has the latest write, and one failure stops writes', async () => {
  const [ring, leader, follower] = await startRing(3);
  await cutOff(ring, follower);
  assert.equal(await ask(ring, leader, 'all', 'SET k new'), 'UNAVAILABLE');
  assert.equal(await ask(ring, follower, 'one', 'GET k'), 'old');
});

test('W = 1, R = N: a lone node accepts the write, and a read at all misses it until it is delivered', async () => {
  const [ring, leader, follower] = await startRing(3);
  const heal = await cutOff(ring, follower);
  assert.equal(await ask(ring, follower, 'one', 'SET k new'), 'OK');
  assert.equal(await ask(ring, leader, 'all', 'GET k'), 'old');
  await heal();
  assert.equal(await ask(ring, leader, 'all', 'GET k'), 'new');
});

test('W + R > N gives the latest write or an error, and W + R <= N may give a stale value', async () => {
  const [ring, leader, second, third] = await startRing(3);
  await cutOff(ring, leader);
  assert.equal(await ask(ring, second, 'two', 'SET k new'), 'OK');
  assert.equal(await ask(ring, third, 'two', 'GET k'), 'new');
  assert.equal(await ask(ring, leader, 'two', 'GET k'), 'UNAVAILABLE');
  assert.equal(await ask(ring, leader, 'one', 'GET k'), 'old');
  assert.equal(await ask(ring, leader, 'quorum', 'GET k'), 'UNAVAILABLE');
  assert.equal(await ask(ring, leader, 'sloppy', 'GET k'), 'old');
});

test('N = 5 tolerates two failures, WAIT counts four followers, and the level two needs three replicas', async () => {
  const [ring, leader, second, third] = await startRing(5);
  assert.deepEqual(await ring.pipeline(third)('SET k v', 'WAIT 4 1000'), ['OK', 4]);
  await cutOff(ring, leader, second);
  assert.equal(await ask(ring, third, 'strict', 'SET k new'), 'OK');
  assert.deepEqual(await ring.pipeline(third)('SET k v', 'WAIT 4 100'), ['OK', 2]);
  assert.equal(await ask(ring, second, 'two', 'SET k minority'), 'UNAVAILABLE');
});

test('N = 5 rebuilds two lost disks while strict serves, and the rebuilt replicas then count', async () => {
  const [ring, leader, second, third] = await startRing(5);
  const lost = [leader, second];
  for (const id of lost) {
    await ring.stopNode(id);
    ring.sim(id).loseDisk();
  }
  await ring.world.pass(FAILOVER_MS);
  let count = 0;
  const increment = async (): Promise<void> => {
    count += 1;
    assert.equal(await ask(ring, third, 'strict', 'INCR {k}n'), String(count));
  };
  await increment();
  await ring.world.settle(Promise.all(lost.map((id) => ring.sim(id).start())));
  const untilMs = ring.world.scheduler.nowMs() + 2 * FAILOVER_MS;
  while (ring.world.scheduler.nowMs() < untilMs) {
    await increment();
    await ring.world.pass(50);
  }
  for (const id of lost) assert.deepEqual(ring.storedValues(id, 'k'), ['old']);

  await cutOff(ring, ...ring.replicas('k').filter((id) => id !== third && !lost.includes(id)));
  await increment();
});

test('N = 2 has no leader while a replica is down, but loses nothing with one disk', async () => {
  const [ring, leader, follower] = await startRing(2);
  assert.equal(await ask(ring, leader, 'three', 'SET k new'), 'LEVEL');
  await ring.stopNode(leader);
  await ring.world.pass(FAILOVER_MS);
  assert.equal(await ask(ring, follower, 'strict', 'GET k'), 'UNAVAILABLE');
  assert.equal(await ask(ring, follower, 'sloppy', 'INCR {k}n'), 'UNAVAILABLE');
  assert.equal(await ask(ring, follower, 'sloppy', 'GET k'), 'old');
  assert.equal(await ask(ring, follower, 'sloppy', 'SET {k}2 hint'), 'OK');
  ring.sim(leader).loseDisk();
  await ring.startNode(leader);
  await ring.world.pass(2 * FAILOVER_MS);
  assert.equal(await ask(ring, leader, 'strict', 'MGET k {k}2'), 'old,hint');
});

test('N = 1 keeps only hints while the replica is down, and loses its keys with its disk', async () => {
  const [ring, only, other] = await startRing(1);
  assert.deepEqual(await ring.pipeline(other)('SET k old', 'WAIT 1 0'), ['OK', 0]);
  await ring.stopNode(only);
  await ring.world.pass(FAILOVER_MS);
  assert.equal(await ask(ring, other, 'sloppy', 'GET k'), 'UNAVAILABLE');
  assert.equal(await ask(ring, other, 'sloppy', 'SET {k}2 hint'), 'OK');
  await ring.startNode(only);
  await ring.world.pass(FAILOVER_MS);
  assert.equal(await ask(ring, other, 'strict', 'MGET k {k}2'), 'old,hint');

  assert.equal(ringStatus(ring.node(only)).dataLoss, undefined);

  await ring.stopNode(only);
  ring.sim(only).loseDisk();
  await ring.startNode(only);
  await ring.world.pass(2 * FAILOVER_MS);
  assert.equal(await ask(ring, other, 'strict', 'GET k'), 'null');
  assert.equal(await ask(ring, other, 'strict', 'INCR k'), '1');

  // The loss is reported, across restarts, until the operator accepts it.
  await ring.stopNode(only);
  await ring.startNode(only);
  const { dataLoss, members } = ringStatus(ring.node(only));
  assert.equal(dataLoss?.partitions, members.find(({ node }) => node === only)?.seats);
  assert.deepEqual(await ring.pipeline(only)('TORC.RECOVER ACCEPT-LOSS'), ['OK']);
  assert.equal(ringStatus(ring.node(only)).dataLoss, undefined);

  // The incomplete replica of a move does not make up for the loss.
  const { node, ring: view } = ring.node(only);
  const incomplete = { actor: ring.node(other).ring.actor, rebuilding: true, counted: false };
  const classes = view.topology.classes.map((one) => ({
    ...one,
    placements: one.placements.map((placement) => ({ ...placement, replicas: [...placement.replicas, incomplete] })),
  }));
  recordDataLoss(node.engine, { ...view.topology, classes }, view.actor, node.wallMs());
  assert.equal(ringStatus(ring.node(only)).dataLoss?.partitions, dataLoss?.partitions);
});
