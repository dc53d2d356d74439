/**
 * Tests that CLUSTER SLOTS, SHARDS, NODES and INFO describe the cluster correctly on every member, also during faults.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, SHARDED } from '../../support/sharded-ring.ts';

const SIXTEEN_PARTITIONS = { ...SHARDED, partitionBits: 4 };

/** Long enough for the failure detector to mark a node as down. */
const DETECTION_MS = 15_000;

async function cluster(ring: SimRing, at: string, subcommand: string): Promise<PlainReply> {
  const [reply = null] = await ring.pipeline(at)(`CLUSTER ${subcommand}`);
  return reply;
}

/** Returns the hosts of each slot range in CLUSTER SLOTS, with the master first. */
async function hostsByRange(ring: SimRing, at: string): Promise<string[][]> {
  const ranges = (await cluster(ring, at, 'SLOTS')) as [number, number, ...[string][]][];
  const slots = ranges.reduce((sum, [from, to]) => sum + to - from + 1, 0);
  assert.equal(slots, 16384);
  return ranges.map(([, , ...nodes]) => nodes.map(([host]) => host));
}

async function shardNodes(ring: SimRing, at: string): Promise<Record<string, PlainReply>[]> {
  const shards = (await cluster(ring, at, 'SHARDS')) as [string, number[], string, PlainReply[][]][];
  const fieldsOf = (node: PlainReply[]): [string, PlainReply][] =>
    node.flatMap((name, i) => (i % 2 === 0 ? [[name as string, node[i + 1] ?? null]] : []));
  return shards.flatMap(([, , , nodes]) => nodes.map((node) => Object.fromEntries(fieldsOf(node))));
}

function distinct(values: readonly unknown[]): string {
  return [...new Set(values.map(String))].sort().join();
}

for (const fault of ['killed', 'cut off'] as const) {
  test(`SLOTS omits a node that is ${fault}, and SHARDS and NODES say fail`, async () => {
    const ring = await SimRing.start({ ...SIXTEEN_PARTITIONS, nodes: 4 });
    if (fault === 'killed') ring.sim('n3').crash('process');
    else ring.world.network.isolate(['n3']);
    await ring.world.pass(DETECTION_MS);
    for (const at of ['n1', 'n2', 'n4'] as const) {
      assert.equal(distinct((await hostsByRange(ring, at)).flat()), 'n1,n2,n4');
      const dead = (await shardNodes(ring, at)).filter(({ ip }) => ip === 'n3');
      assert.equal(distinct(dead.map(({ health }) => health)), 'fail');
      assert.equal(distinct(dead.map(({ role }) => role)), 'replica');
      assert.match((await cluster(ring, at, 'NODES')) as string, / n3:7379@17379 slave,fail /);
    }
  });
}

test('SLOTS lists a node again when it is back', async () => {
  const ring = await SimRing.start(SIXTEEN_PARTITIONS);
  ring.sim('n3').crash('process');
  await ring.world.pass(DETECTION_MS);
  await ring.startNode('n3');
  await ring.world.pass(DETECTION_MS);
  for (const hosts of await hostsByRange(ring, 'n1')) assert.equal(distinct(hosts), 'n1,n2,n3');
});

test('no node lists a member in maintenance as a master, even for slots that the node does not store', async () => {
  const ring = await SimRing.start({ ...SIXTEEN_PARTITIONS, nodes: 4 });
  await ring.pipeline('n1')('TORC.QUIESCE n2 60000');
  await ring.world.pass(3000);
  for (const at of ['n1', 'n2', 'n3', 'n4'] as const) {
    assert.equal(distinct((await hostsByRange(ring, at)).map(([master]) => master)), 'n1,n3,n4', `at ${at}`);
  }
});

test('with two of four nodes down, cluster_slots_ok counts only slots that still have a majority', async () => {
  const ring = await SimRing.start({ ...SIXTEEN_PARTITIONS, nodes: 4 });
  const ranges = (await cluster(ring, 'n1', 'SLOTS')) as [number, number, ...[string][]][];
  const served = ranges
    .filter(([, , ...nodes]) => nodes.filter(([host]) => host === 'n1' || host === 'n2').length === 2)
    .reduce((sum, [from, to]) => sum + to - from + 1, 0);
  ring.sim('n3').crash('process');
  ring.sim('n4').crash('process');
  await ring.world.pass(DETECTION_MS);
  for (const at of ['n1', 'n2'] as const) {
    const info = (await cluster(ring, at, 'INFO')) as string;
    assert.match(info, new RegExp(`cluster_slots_ok:${served}\r\n`));
    assert.equal(distinct((await hostsByRange(ring, at)).flat()), 'n1,n2');
  }
});

for (const [write, reply, state] of [
  ['sloppy', /^OK/, 'ok'],
  ['quorum', /^-UNAVAILABLE/, 'fail'],
] as const) {
  test(`without a majority and at the level ${write}, cluster_state is ${state}`, async () => {
    const ring = await SimRing.start({ ...ONE_PARTITION, levels: { write } });
    ring.sim('n2').crash('process');
    ring.sim('n3').crash('process');
    await ring.world.pass(DETECTION_MS);
    const [written, info] = (await ring.pipeline('n1')('SET k v', 'CLUSTER INFO')) as [string, string];
    assert.match(written, reply);
    assert.match(info, new RegExp(`cluster_state:${state}\r\n.*cluster_slots_ok:0\r\n`, 's'));
  });
}

test('cluster_state is fail when all replicas of a slot are down', async () => {
  const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 4 });
  const [replicas = []] = await hostsByRange(ring, 'n4');
  for (const name of replicas) ring.sim(name).crash('process');
  await ring.world.pass(DETECTION_MS);
  assert.match((await cluster(ring, 'n4', 'INFO')) as string, /cluster_state:fail/);
  assert.deepEqual(await hostsByRange(ring, 'n4'), [replicas.slice(0, 1)]);
});

test('CLUSTER SHARDS reports the TLS port and the host name', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const [master] = await shardNodes(ring, 'n2');
  assert.deepEqual([master?.['port'], master?.['tls-port'], master?.['hostname']], [7379, 7380, 'n1']);
});
