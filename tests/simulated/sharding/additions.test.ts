/** An addition of nodes changes the layout of a database only if it is told to. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { GROWTH_LABEL } from '@torc/cluster/layout/growth-label';
import { withShardingLayoutChangeRequests } from '@torc/cluster/layout/steps';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { parseReplicationFactor } from '@torc/cluster/topology/replication-factor';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import type { MemberChangeRequest, MembershipChangeOptions } from '@torc/ring/membership/change-results';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { nodesInDc, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const FAILS_IF_SHARDED = `EVAL "return redis.call('DBSIZE')" 0`;

function addition(id: string, dc = 'a') {
  return { kind: 'add', node: { id, host: id, address: id, rack: 'r', dc, weight: 100 } } as const;
}

/** A default ring with two databases, and its operator. */
async function startRing(options: SimRingOptions = {}) {
  const ring = await SimRing.start({ partitionBits: 2, buckets: DEFAULT_BUCKETS.slice(0, 2), ...options });
  const { world } = ring;
  const { id, running, clock } = world.members[0] as SimMember;
  const api = new MembershipApi(running, clock);
  return {
    ring,
    world,
    api,
    send: ring.pipeline(id),
    databases: new DatabaseApi(running, api, clock),
    plan: async (request: MemberChangeRequest, how?: MembershipChangeOptions) => {
      const plan = await world.settle(api.plan(request, how));
      return 'refused' in plan ? assert.fail(plan.message) : plan;
    },
    /** Resolves to the unsharded databases once all changes have ended. */
    settled: async () => {
      await world.until(() => convergenceProblems(world, []).length === 0, { stepMs: 200 });
      return unshardedDatabases(world.topology);
    },
  };
}

test('a fourth node shards nothing, and its plan and log name the databases in use and the command', async () => {
  const { world, api, send, plan, settled } = await startRing();
  assert.deepEqual((await plan(addition('n4'))).staysUnsharded, { databases: [0], command: 'torc db shard 0' });
  await send('SET a 1', 'SELECT 1', 'SET b 1');
  assert.deepEqual((await plan(addition('n4'))).staysUnsharded, { databases: [0, 1], command: 'torc db shard 0,1' });
  assert.match(JSON.stringify(await world.settle(api.apply(addition('n4')))), /stays unsharded.*torc db shard 0,1"/);
  assert.deepEqual(await settled(), [0, 1]);
});

test('an addition shards the databases that it names, before any replica moves', async () => {
  const { world, api, send, plan, settled } = await startRing();
  await send('SET a 1', 'RENAME a b');
  const { shards, staysUnsharded, warnings } = await plan(addition('n4'), { shards: [0, 1] });
  assert.deepEqual([shards, staysUnsharded], [[0, 1], undefined]);
  assert.match(warnings.join(), /would be slower .* RENAME/);
  await world.settle(api.apply(addition('n4'), { shards: [0, 1] }));
  await world.until(() => unshardedDatabases(world.topology).length === 0);
  const placements = world.topology.classes.flatMap((placed) => placed.placements);
  assert.ok(placements.every(({ replicas }) => replicas.every(({ actor }) => actor !== 4)));
  assert.deepEqual(await settled(), []);
  assert.deepEqual(await send('GET b'), ['1']);
});

test('a refused addition requests no layout, whether the plan or the proposal refuses it', async () => {
  const { world, api, send } = await startRing();
  const refusalIn = () => ({ refused: 'invalid', message: 'too late' }) as const;
  await send('SELECT 1', FAILS_IF_SHARDED);
  for (const [id, options, message] of [
    ['n2', { shards: [0] }, /n2/],
    ['n4', { shards: [0], refusalIn }, /too late/],
    ['n4', { shards: [0, 1] }, /database 1 has run commands that would fail.* --force/],
    ['n4', { shards: [0, 7] }, /there is no database 7/],
  ] as const) {
    const outcome = await world.settle(api.apply(addition(id), options));
    assert.match('refused' in outcome ? outcome.message : '', message);
  }
  assert.deepEqual([unshardedDatabases(world.topology), shardingLayoutChangeRequestsOf(world.topology)], [[0, 1], []]);
});

for (const how of ['cancelled', 'removed'] as const) {
  test(`if the new node never starts and is ${how}, the layout stays`, async () => {
    const { ring, world, api, send, settled } = await startRing();
    await send('SET a 1');
    const applied = world.settle(api.apply(addition('n4'), { shards: [0] }));
    void world.clock.setTimer(0, function cutOffJoiner(): void {
      if (world.members.length === 4) ring.cutOff('n4');
      else world.clock.setTimer(1, cutOffJoiner);
    });
    await applied;
    await world.pass(8000);
    assert.match(api.list()[0]?.waitsFor ?? '', /n4/);
    await world.settle(how === 'cancelled' ? api.cancel(1) : api.apply({ kind: 'remove', node: 'n4' }));
    await world.until(() => world.topology.members.length === 3, { stepMs: 200 });
    await world.settle(world.retire(ring.sim('n4')));
    assert.deepEqual(await settled(), [0, 1]);
  });
}

test('a permission to shard is used only for databases whose uses are known and would not fail', async () => {
  const { send, plan } = await startRing();
  const shards = async () => (await plan(addition('n4'), { mayShard: [0, 1] })).shards;
  assert.deepEqual(await shards(), [0, 1]);
  await send(FAILS_IF_SHARDED);
  assert.deepEqual(await shards(), [1]);
  await send('TORC.DB MARKUNKNOWN 1');
  assert.deepEqual(await shards(), []);
});

for (const [replicas, counts, dc, isBeyond] of [
  ['2', { a: 2 }, 'a', true],
  ['5', { a: 4 }, 'a', false],
  ['a=2,b=1', { a: 2, b: 1 }, 'b', true],
  ['a=3', { a: 3 }, 'b', false],
] as const) {
  test(`with ${replicas} replicas on ${JSON.stringify(counts)}, sharding ${isBeyond ? 'uses' : 'does not use'} a new node in ${dc}`, async () => {
    const members = Object.entries(counts).flatMap(([name, count]) => nodesInDc(name, count));
    const { plan } = await startRing({ members, ...parseReplicationFactor(replicas) });
    assert.deepEqual((await plan(addition('new', dc))).staysUnsharded?.databases, isBeyond ? [0] : undefined);
    assert.deepEqual((await plan(addition('new', dc), { mayShard: [0] })).shards, isBeyond ? [0] : []);
  });
}

test('the plan for fewer replicas than members says that database 0 stays unsharded', async () => {
  const { plan } = await startRing();
  const { warnings } = await plan({ kind: 'replicas', factor: parseReplicationFactor('2') });
  assert.match(warnings.join(), /database 0 stays unsharded/);
});

test('a request that growth made under release 0.6 waits for an operator, and delays no other', async () => {
  const { world, api, databases, settled } = await startRing();
  await world.settle(
    api.edit((now) => {
      const next = withShardingLayoutChangeRequests(now, [{ db: 0, layout: 'sharded' }]);
      return next && { ...next, labels: [...(next.labels ?? []), GROWTH_LABEL] };
    }),
  );
  await world.pass(3000);
  const [status] = await world.settle(databases.list());
  assert.match(status?.change?.obstacle ?? '', /an earlier release made this request by itself/);
  await world.settle(databases.setLayout([1], 'sharded'));
  await world.until(() => unshardedDatabases(world.topology).join() === '0', { stepMs: 200 });
  await world.settle(databases.setLayout([0], 'sharded'));
  assert.deepEqual(await settled(), []);
});

test('with a member of the previous release, an addition that would shard is refused', async () => {
  const { world, api } = await startRing({ older: ['n3'] });
  const outcome = await world.settle(api.apply(addition('n4'), { shards: [0] }));
  assert.match(JSON.stringify(outcome), /earlier release: upgrade them, or run torc db shard 0/);
});
