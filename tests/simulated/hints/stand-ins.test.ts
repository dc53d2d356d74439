/** Tests sloppy quorums: members that have no replica of a key store hints on behalf of unreachable replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { isCaughtUp, start } from '../recovery/ring.ts';

const KEY = 'key';

/** Six nodes, with the given number of the key's replicas down. */
async function ringWithout(dead: number): Promise<{ cluster: SimRing; replicas: readonly string[]; others: string[] }> {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'stand-ins',
    members: nodesInDc('a', 6),
    partitionBits: 3,
  });
  await cluster.world.until(() => isCaughtUp(cluster));
  const replicas = cluster.replicas(KEY);
  for (const id of replicas.slice(0, dead)) cluster.sim(id).crash('process');
  await cluster.world.pass(2000);
  return {
    cluster,
    replicas,
    others: cluster.world.members.map(({ id }) => id).filter((id) => !replicas.includes(id)),
  };
}

function holdersOf({ world }: SimRing): string[] {
  return world.members.filter(({ member }) => (member?.leaders.hintCount ?? 0) > 0).map(({ id }) => id);
}

test('with one replica up, a sloppy write is also stored on a non-replica, and survives a lost disk', async () => {
  const { cluster, replicas } = await ringWithout(2);
  const last = replicas[2] as string;
  assert.equal((await cluster.write(last, KEY, 'v', 'sloppy')).outcome, 'applied');
  assert.equal(holdersOf(cluster).length, 2);
  cluster.sim(last).loseDisk();
  await start(cluster, ...replicas);
  await cluster.world.until(() => isCaughtUp(cluster) && holdersOf(cluster).length === 0);
  assert.deepEqual(valuesOf(await cluster.read(last, KEY, 'strict')), ['v']);
});

test('with all replicas down, a sloppy write through one non-replica is readable through the others', async () => {
  const { cluster, others } = await ringWithout(3);
  for (const writer of others) {
    assert.equal((await cluster.write(writer, KEY, writer, 'sloppy')).outcome, 'applied');
    for (const reader of others) assert.deepEqual(valuesOf(await cluster.read(reader, KEY, 'sloppy')), [writer]);
  }
  const absent = await cluster.read(others[0] as string, `{${KEY}}other`, 'sloppy');
  assert.equal(absent.code, 'UNAVAILABLE', 'a stand-in cannot tell that a key is absent');
});

test('reads through a node that is not a replica create no hints there', async () => {
  const { cluster, replicas, others } = await ringWithout(0);
  await cluster.write(others[0] as string, KEY, 'v', 'all');
  for (const id of replicas.slice(0, 2)) cluster.sim(id).crash('process');
  await cluster.world.pass(2000);
  for (const reader of others) assert.deepEqual(valuesOf(await cluster.read(reader, KEY, 'sloppy')), ['v']);
  assert.deepEqual(holdersOf(cluster), []);
});

test('with all replicas down, a write at consistency level ONE is stored only on the node that received it', async () => {
  const { cluster, others } = await ringWithout(3);
  await cluster.write(others[2] as string, KEY, 'v', 'one');
  assert.deepEqual(holdersOf(cluster), [others[2]]);
});
