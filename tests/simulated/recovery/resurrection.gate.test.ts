/**
 * Tests ways in which purging tombstones has resurrected deleted data in other systems, and conditions that must
 * prevent tombstones from being purged.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { flushAndCompactAllMembers } from '@torc/sim/cluster/convergence';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { ResurrectionRun, RESURRECTION_SCENARIOS } from '@torc/sim/deletes/resurrection-run';

for (const [seed, how] of RESURRECTION_SCENARIOS.entries()) {
  test(`a deleted value is not resurrected by ${how}`, async () => {
    assert.deepEqual(await new ResurrectionRun(seed, how).run(), []);
  });
}

async function ringWithTombstone(seed: string, nodes: number, tombstoneGraceMs: number): Promise<SimRing> {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed,
    members: nodesInDc('a', nodes),
    hintPolicy: { tombstoneGraceMs },
  });
  // Write enough tombstones, in enough sorted runs, to trigger a full compaction.
  const keys = ['key', ...Array.from({ length: 30 }, (_, n) => `{key}${n}`)];
  for (const [at, key] of keys.entries()) {
    for (const value of ['value', undefined]) await cluster.write('a1', key, value, 'all');
    if (at % 3 === 0) await flushAndCompactAllMembers(cluster.world);
  }
  return cluster;
}

/** Advances time, compacts, and returns the number of replicas that still have a record of the key. */
async function recordsAfter(cluster: SimRing, ms: number, key = 'key'): Promise<number> {
  await cluster.world.pass(ms);
  await flushAndCompactAllMembers(cluster.world);
  return cluster.replicas(key).filter((id) => readLocalRecord(cluster.node(id).node, { db: LWW_DB, key }) !== undefined)
    .length;
}

test('a tombstone is kept for the grace period, and then purged even on an idle ring', async () => {
  const cluster = await ringWithTombstone('grace', 3, 10_000);
  assert.equal(await recordsAfter(cluster, 5000), 3);
  assert.equal(await recordsAfter(cluster, 11_000), 0);
});

test('an unreachable member prevents the purging of a tombstone, even if it is not a replica', async () => {
  const cluster = await ringWithTombstone('silent', 4, 5000);
  const outsider = cluster.world.members.find(({ id }) => !cluster.replicas('key').includes(id)) ?? assert.fail();
  const cut = cluster.cutOff(outsider.id);
  assert.equal(await recordsAfter(cluster, 15_000), 3);
  cut.heal();
  assert.ok((await recordsAfter(cluster, 8000)) < 3);
});

test("a node that was a ring's only member waits for the hints of members that have joined since", async () => {
  const ring = await SimRing.start({
    nodes: 1,
    unsharded: [],
    partitionBits: 2,
    hintPolicy: { tombstoneGraceMs: 1000 },
  });
  const { world } = ring;
  for (const id of ['n2', 'n3']) {
    const node = { id, host: id, rack: 'r', dc: 'a', weight: 100, address: `${id}:6379` };
    await world.settle(callMembershipApi(ring.sim('n1'), (api) => api.apply({ kind: 'add', node })));
    await world.until(() => world.topology.changes?.every(({ state }) => state === 'done') === true);
  }
  await world.pass(2000);
  const key = Array.from({ length: 100 }, (_, n) => `k${n}`).find((one) => ring.leader(one) === 'n1') ?? assert.fail();
  const cut = ring.cutOff('n3');
  assert.equal((await ring.pipeline('n3')('TORC.LEVEL WRITE one', `SET ${key} value`))[1], 'OK');
  await world.pass(10_000);
  cut.heal();
  await world.pass(5000);
  assert.deepEqual(await ring.pipeline('n1')(`GET ${key}`), ['value']);
});

test("compaction keeps an expired value that the leader has not deleted, so replicas' key counts stay equal", async () => {
  const cluster = await ringWithTombstone('expired', 3, 0);
  // Disable background expiry. The expired value then stays, as it does while the leader cannot confirm the time.
  for (const { running } of cluster.world.members) running.node.backgroundWriter.expire = () => 'done';
  await cluster.write('a1', 'brief', 'value', 'all', { expiresAtMs: cluster.sim('a1').clock.wallMs() + 100 });
  assert.equal(await recordsAfter(cluster, 4000, 'brief'), 3);
  await cluster.write('a1', 'brief', 'again', 'all');
  assert.deepEqual(valuesOf(await cluster.read('a2', 'brief', 'strict')), ['again']);
  assert.deepEqual(
    cluster.world.members.map(({ running }) => running.node.engine.valueCount(LWW_DB)),
    [1, 1, 1],
  );
});
