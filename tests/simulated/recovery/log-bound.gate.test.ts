/**
 * Tests that a member's commit log stays within its size limit, and that uncommitted changes are still known after a
 * restart.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import type { SimMember } from '@torc/sim/cluster/sim-member';

const KEYS = Array.from({ length: 16 }, (_, n) => `key-${n}`);
const ALL = KEYS.map((key) => ({ db: LWW_DB, key }));

function logBytes({ disk }: SimMember): number {
  return disk.inspect().reduce((sum, { path, sizeBytes }) => sum + (path.startsWith('log-') ? sizeBytes : 0), 0);
}

async function restart(cluster: SimRing, members: readonly SimMember[]): Promise<void> {
  for (const member of members) member.crash('dropped');
  await cluster.world.settle(Promise.all(members.map((member) => member.start())));
}

test('the commit log stays bounded while some partitions have no majority, and they recover later', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 1, members: nodesInDc('a', 5), partitionBits: 3 });
  const { world } = cluster;
  for (const key of KEYS) await cluster.write('a1', key, 'before', 'all');
  const [survivor, ...victims] = cluster.replicas('key-0') as [string, string, string];
  assert.equal(cluster.leader('key-0'), survivor);
  for (const id of victims) cluster.sim(id).crash('process');
  assert.equal((await cluster.write(survivor, 'key-0', 'uncommitted', 'strict')).outcome, 'unknown');
  await world.pass(5000);

  const hasMajority = (key: string): boolean => cluster.replicas(key).filter((id) => victims.includes(id)).length < 2;
  const hot = KEYS.find((key) => hasMajority(key) && cluster.replicas(key).includes(survivor)) as string;
  const running = world.members.filter(({ id }) => !victims.includes(id));
  for (let round = 0; round < 100; round += 1) {
    assert.equal((await cluster.write(survivor, hot, 'v'.repeat(1000), 'strict')).outcome, 'applied');
    // The simulated limit is 12 KiB at most, in segments of 4 KiB.
    for (const member of running) assert.ok(logBytes(member) < 48 * 1024, `${member.id}: ${logBytes(member)} bytes`);
  }

  // The other replicas elect a leader that lacks the uncommitted write. The survivor must then undo that write, using
  // the key that it archived from its log.
  cluster.sim(survivor).crash('dropped');
  await world.settle(Promise.all(victims.map((id) => cluster.sim(id).start())));
  await cluster.world.until(() => cluster.leader('key-0') !== undefined);
  assert.deepEqual(valuesOf(await cluster.read(victims[0], 'key-0', 'strict')), ['before']);
  const copied = cluster.probe.counts.get('leader: a follower is copied');
  await world.settle(cluster.sim(survivor).start());
  await cluster.world.until(() => convergenceProblems(world, ALL).length === 0);
  assert.deepEqual(cluster.storedValues(survivor, 'key-0'), ['before']);
  assert.equal(cluster.probe.counts.get('leader: a follower is copied'), copied, 'no copy had to be rebuilt');
});

test('a ring that crashes and restarts with much smaller memtables keeps its data', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 1, members: nodesInDc('a', 3), partitionBits: 1 });
  const { members } = cluster.world;
  for (const member of members) member.engineOptions = { memtableBytes: 1 << 20, logBytes: 1 << 20 };
  await restart(cluster, members);
  await cluster.world.until(() => convergenceProblems(cluster.world, ALL).length === 0);
  const value = 'v'.repeat(5000);
  for (const key of KEYS) assert.equal((await cluster.write('a1', key, value, 'all')).outcome, 'applied');
  for (const member of members) member.engineOptions = { memtableBytes: 4096 };
  await restart(cluster, members);
  await cluster.world.until(() => convergenceProblems(cluster.world, ALL).length === 0, { withinMs: 10_000 });
  for (const key of KEYS) assert.deepEqual(valuesOf(await cluster.read('a2', key, 'strict')), [value]);
});
