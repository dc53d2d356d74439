/**
 * Tests three data centres with three replicas each: which levels keep working while one is cut off, and their
 * guarantees.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { convergenceProblems } from '@torc/sim/cluster/convergence';

const DCS = ['a', 'b', 'c'] as const;

async function threeDcs(seed: string): Promise<SimRing> {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed,
    members: DCS.flatMap((dc) => nodesInDc(dc, 3)),
    replicaCount: 9,
    replicaCountByDc: DCS.map((dc) => ({ dc, replicaCount: 3 })),
    partitionBits: 3,
  });
  await cluster.world.until(() => convergenceProblems(cluster.world, []).length === 0);
  return cluster;
}

const KEYS = Array.from({ length: 6 }, (_, n) => `key ${n}`);

test('a write at local_quorum waits for no other data centre, and is readable within its own', async () => {
  const cluster = await threeDcs('local');
  for (const dc of DCS) {
    for (const key of KEYS) {
      const beganMs = cluster.world.scheduler.nowMs();
      assert.equal((await cluster.write(`${dc}2`, `${dc} ${key}`, 'v', 'local_quorum')).outcome, 'applied');
      assert.deepEqual(valuesOf(await cluster.read(`${dc}3`, `${dc} ${key}`, 'local_quorum')), ['v']);
      assert.ok(cluster.world.scheduler.nowMs() - beganMs < 80, 'less than one round trip between data centres');
    }
  }
});

test('an acknowledged write is on as many replicas as its level requires, from any data centre', async () => {
  const cluster = await threeDcs('levels');
  const least = [
    ['two', 5],
    ['quorum', 5],
    ['strict', 5],
    ['each_quorum', 6],
    [7, 7],
    ['all', 9],
  ] as const;
  for (const [level, count] of least) {
    for (const at of ['a1', 'b1', 'c1']) {
      const key = `${level} at ${at}`;
      assert.equal((await cluster.write(at, key, 'v', level)).outcome, 'applied', key);
      assert.ok(cluster.replicas(key).filter((id) => cluster.storedValues(id, key).length > 0).length >= count, key);
    }
  }
  assert.equal((await cluster.write('b1', 'never', 'v', 10)).code, 'LEVEL');
  assert.equal((await cluster.read('b1', 'never', 10)).code, 'LEVEL');
});

test('with one data centre isolated, each_quorum writes fail, local_quorum works, and nothing is lost', async () => {
  const cluster = await threeDcs('cut off');
  const { world } = cluster;
  for (const key of KEYS) assert.equal((await cluster.write('a1', key, 'before', 'each_quorum')).outcome, 'applied');
  const cut = cluster.cutOff('c1', 'c2', 'c3');
  await world.pass(1500);
  let silent = 0;
  for (const key of KEYS) {
    const refused = await cluster.write('a1', key, 'never', 'each_quorum');
    // Occasionally a packet between data centres is delayed beyond the timeout, and the outcome is unknown.
    if (refused.outcome === 'unknown') silent += 1;
    else assert.equal(refused.code, 'UNAVAILABLE', 'nothing was written, and it says so');
    // A write at each_quorum is visible to a majority in any single data centre.
    for (const at of ['a2', 'b3', 'c1']) {
      assert.deepEqual(valuesOf(await cluster.read(at, key, 'local_quorum')), ['before']);
    }
  }
  assert.ok(silent <= 2, `${silent} without an answer`);
  for (const [n, key] of KEYS.entries()) {
    const at = ['a1', 'b2', 'c3'][n % 3] as string;
    assert.equal((await cluster.write(at, key, `by ${at}`, 'local_quorum')).outcome, 'applied');
    assert.deepEqual(valuesOf(await cluster.read(at, key, 'local_quorum')), [`by ${at}`]);
    // The larger side of the network partition has a majority (five) of the nine replicas.
    const quorum = await cluster.read('a1', key, 'strict');
    assert.equal(quorum.outcome, 'applied');
    assert.equal((await cluster.read('c1', key, 'strict')).code, 'UNAVAILABLE');
  }
  cut.heal();
  await world.pass(5000);
  for (const [n, key] of KEYS.entries()) {
    const at = ['a1', 'b2', 'c3'][n % 3] as string;
    for (const reader of ['a3', 'b1', 'c2']) {
      assert.equal(valuesOf(await cluster.read(reader, key, 'each_quorum'))[0], `by ${at}`);
    }
    assert.equal((await cluster.write('b1', key, 'after', 'each_quorum')).outcome, 'applied');
    for (const reader of ['a2', 'b2', 'c3']) {
      assert.deepEqual(valuesOf(await cluster.read(reader, key, 'local_quorum')), ['after']);
    }
  }
});

test('while one data centre is down the others serve quorum, and it catches up after its restart', async () => {
  const cluster = await threeDcs('power');
  const { world } = cluster;
  for (const key of KEYS) assert.equal((await cluster.write('b1', key, 'before', 'each_quorum')).outcome, 'applied');
  const lost = world.members.filter(({ id }) => id.startsWith('b'));
  for (const member of lost) member.crash('dropped');
  await world.pass(1500);
  for (const key of KEYS) {
    assert.equal((await cluster.write('a1', key, 'meanwhile', 'quorum')).outcome, 'applied');
    assert.deepEqual(valuesOf(await cluster.read('c1', key, 'quorum')), ['meanwhile']);
  }
  for (const { host } of lost) world.network.powerOn(host);
  await world.settle(Promise.all(lost.map((member) => member.start())));
  await world.pass(5000);
  for (const key of KEYS) {
    assert.deepEqual(valuesOf(await cluster.read('b3', key, 'quorum')), ['meanwhile']);
    assert.deepEqual(valuesOf(await cluster.read('b3', key, 'all')), ['meanwhile']);
    assert.deepEqual(valuesOf(await cluster.read('b2', key, 'local_one')), ['meanwhile']);
  }
});

test('local_one and local_quorum requests fail with a LEVEL error in a data centre without replicas', async () => {
  const members = [...nodesInDc('a', 3), ...nodesInDc('b', 1)];
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'none here',
    members,
    replicaCountByDc: [{ dc: 'a', replicaCount: 3 }],
  });
  for (const level of ['local_one', 'local_quorum'] as const) {
    assert.equal((await cluster.write('b1', 'key', 'v', level)).code, 'LEVEL');
    assert.equal((await cluster.read('b1', 'key', level)).code, 'LEVEL');
  }
  const wrote = await cluster.write('b1', 'key', 'v', 'quorum');
  assert.ok(wrote.outcome === 'applied');
});

test('a just-restarted node serves a local_quorum write without the leader in another data centre', async () => {
  const members = DCS.flatMap((dc) => nodesInDc(dc, 1));
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'start', members });
  await cluster.world.until(() => convergenceProblems(cluster.world, []).length === 0);
  const at = cluster.replicas('key').at(-1) as string;
  cluster.sim(at).crash('process');
  await cluster.world.settle(cluster.sim(at).start());
  const { outcome, isLeaderless } = await cluster.write(at, 'key', 'v', 'local_quorum', { form: 'torc' });
  assert.deepEqual([outcome, isLeaderless], ['applied', true]);
  assert.deepEqual(valuesOf(await cluster.read(at, 'key', 'local_quorum')), ['v']);
});
