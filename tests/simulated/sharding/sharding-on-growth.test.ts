/** When database 0 is sharded automatically. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { SHARD_ON_GROWTH_LABEL } from '@torc/cluster/layout/shard-on-growth';
import { parseReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { allowsTransactions } from '@torc/cluster/transactions/topology-format';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { HOT_KEY_COMMANDS_PER_SECOND } from '@torc/node/usage/hot-key-capacity';
import { MAX_PEAKS } from '@torc/node/usage/usage-peaks';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { nodesInDc, SimRing } from '@torc/testkit/sim-ring';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { runPipeline, BOTH_LAYOUTS } from '../databases/two-layouts.ts';

test('a past DBSIZE in a script blocks automatic sharding of database 0, but not manual sharding', async () => {
  const { world } = await SimRing.start(BOTH_LAYOUTS);
  const [n1, n2] = world.members as [SimMember, SimMember];
  const growth = new MembershipApi(n1.running, n1.clock);
  const databases = new DatabaseApi(n1.running, growth, n1.clock);
  await world.settle(databases.setLayout([0], 'unsharded'));
  await world.settle(growth.setLabel(SHARD_ON_GROWTH_LABEL.key, SHARD_ON_GROWTH_LABEL.value));
  assert.deepEqual(await runPipeline(world, n2, 0, 'SET b 1', ['EVAL', "return redis.call('DBSIZE')", '0']), [
    'OK',
    '1',
  ]);

  assert.equal(await world.settle(databases.changeLayout([0], 'sharded', 3000)), 'pending');
  const [status] = await world.settle(databases.list());
  assert.match(status?.change?.obstacle ?? '', /has recorded uses that sharding may break/);

  await world.settle(databases.setLayout([0], 'sharded'));
  assert.equal(shardingLayoutOf(world.topology, 0), 'sharded');
  assert.deepEqual(await runPipeline(world, n2, 0, 'GET b'), ['1']);
  assert.equal(allowsTransactions(world.topology), false);
});

test('rare commands across slots let growth shard database 0, and the plan names the keys of frequent ones', async () => {
  const { world } = await SimRing.start({ partitionBits: 2 });
  const [n1, n2] = world.members as [SimMember, SimMember];
  const growth = new MembershipApi(n1.running, n1.clock);
  const { rack = '', dc = '', weight = 1 } = world.topology.members[0] ?? {};
  const request = { kind: 'add', node: { id: 'n4', host: 'n4', address: 'n4', rack, dc, weight } } as const;
  const planAfter = async (...commands: string[]) => {
    await runPipeline(world, n2, 0, ...commands);
    const plan = await world.settle(growth.plan(request));
    assert.ok('members' in plan, JSON.stringify(plan));
    return plan;
  };
  assert.deepEqual((await planAfter('SET session:1 v', 'RENAME session:1 session:2')).shards, [0]);
  const busy = await planAfter(...Array<string>(2 * MAX_PEAKS.perMinute + 1).fill('RPOPLPUSH jobs:wait jobs:active'));
  assert.deepEqual(busy.shards, []);
  assert.match(busy.warnings.join(), /stays unsharded.*the keys jobs:\*: .* hash tag, or .* database of its own/);

  await planAfter('TORC.DB CLEARUSES 0', 'RENAME session:2 session:3');
  assert.equal(allowsTransactions(world.topology), false);
  await world.settle(growth.apply(request));
  // The new member never starts, so the first command could not have raised the format number.
  assert.deepEqual([shardingLayoutOf(world.topology, 0), allowsTransactions(world.topology)], ['sharded', true]);
  assert.deepEqual(await runPipeline(world, n2, 0, 'RENAME session:3 session:4'), ['OK']);
});

for (const [replicas, counts, dc, shards] of [
  ['2', { a: 2 }, 'a', true],
  ['5', { a: 4 }, 'a', false],
  ['a=2,b=1', { a: 2, b: 1 }, 'b', true],
  ['a=3', { a: 3 }, 'b', false],
] as const) {
  test(`with ${replicas} replicas on ${JSON.stringify(counts)}, a new node in ${dc} ${shards ? 'shards' : 'does not shard'} database 0`, async () => {
    const members = Object.entries(counts).flatMap(([name, count]) => nodesInDc(name, count));
    const ring = await SimRing.start({ members, partitionBits: 2, ...parseReplicationFactor(replicas) });
    const membership = new MembershipApi(ring.node('a1'), ring.sim('a1').clock);
    const node = { id: 'new', host: 'new', address: 'new', rack: 'r', dc, weight: 100 };
    const plan = await ring.world.settle(membership.plan({ kind: 'add', node }));
    assert.equal(shardingLayoutOf(ring.world.topology, 0), 'unsharded');
    assert.deepEqual('refused' in plan ? plan : plan.shards, shards ? [0] : []);
  });
}

test('all nodes of one addition count towards sharding database 0', async () => {
  const ring = await SimRing.start({ members: nodesInDc('a', 2), partitionBits: 2, replicaCount: 3 });
  const membership = new MembershipApi(ring.node('a1'), ring.sim('a1').clock);
  const node = { id: 'b', host: 'b', address: 'b', rack: 'r', dc: 'a', weight: 100 };
  const plan = await ring.world.settle(membership.plan({ kind: 'add', node, others: [{ ...node, id: 'c' }] }));
  assert.deepEqual('refused' in plan ? plan : plan.shards, [0]);
});

test('the plan for fewer replicas than members warns that database 0 stays unsharded', async () => {
  const ring = await SimRing.start({ partitionBits: 2 });
  const membership = new MembershipApi(ring.node('n1'), ring.sim('n1').clock);
  const plan = await ring.world.settle(membership.plan({ kind: 'replicas', factor: parseReplicationFactor('2') }));
  assert.match(JSON.stringify(plan), /database 0 stays unsharded, so some nodes hold none of its keys/);
});

/** Serves a burst of requests on a default ring, and adds a fourth node. */
async function growAfter(request: (n: number) => string[]) {
  const ring = await SimRing.start({ partitionBits: 2, buckets: DEFAULT_BUCKETS.slice(0, 1), hasFixedLatency: true });
  const { world } = ring;
  const burst = Array.from({ length: MAX_PEAKS.perMinute + 100 }, (_, n) => request(n)).flat();
  const replies = await ring.pipeline(ring.leader('a') as string)(...burst);
  assert.doesNotMatch(JSON.stringify(replies), /"-/);
  const growth = new MembershipApi(ring.node('n1'), ring.sim('n1').clock);
  const add = { kind: 'add', node: { id: 'n4', host: 'n4', address: 'n4', rack: 'r', dc: 'a', weight: 100 } } as const;
  const plan = JSON.stringify(await world.settle(growth.plan(add)));
  await world.settle(growth.apply(add));
  return { ring, plan, layout: shardingLayoutOf(world.topology, 0) };
}

test('a ring that serves only logins and a cache is sharded by its growth', async () => {
  const { plan, layout } = await growAfter((n) => [
    `SET session:old${n} user`,
    `RENAME session:old${n} session:new${n}`,
    'SET cache:home page EX 60',
    `MGET cache:home cache:${n}`,
  ]);
  assert.equal(layout, 'sharded');
  assert.doesNotMatch(plan, /times slower/);
});

test('a ring with a busy queue is not sharded by its growth, and says why', async () => {
  const addJob = `EVAL "redis.call('HSET', KEYS[1], 'data', 1) redis.call('LPUSH', KEYS[2], KEYS[1])" 2`;
  const { ring, plan, layout } = await growAfter((n) => [`${addJob} job:${n} queue:wait`]);
  const { sharded, unsharded } = HOT_KEY_COMMANDS_PER_SECOND;
  assert.equal(layout, 'unsharded');
  assert.match(plan, /stays unsharded.*used the same one of the keys queue:\*: .* hash tag/);
  assert.ok(plan.includes(`about ${Math.round(unsharded / sharded)} times slower`), plan);
  const listed = String(
    (await ring.pipeline('n1')('ACL SETUSER guest on nopass +@all ~public:*', 'AUTH guest x', 'TORC.DB LIST')).at(-1),
  );
  assert.match(listed, /busiestKey/);
  assert.doesNotMatch(listed, /queue:/);
});
