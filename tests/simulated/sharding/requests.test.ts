/** Requests to change the layout of a database with data, and what its clients see meanwhile. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ShardingLayout, shardingLayoutOf } from '@torc/cluster/topology/database-layout';
import { pendingShardingLayoutSwitchOf, hasShardingLayoutStagingClass } from '@torc/cluster/layout/change-state';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { requireDiskSpace } from '@torc/control/layout/requests';
import { nodesInDc, SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import type { ClusterShape, ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import type { SimMember } from '@torc/sim/cluster/sim-member';

const GIB = 2 ** 30;
const KEYS = Array.from({ length: 12 }, (_, n) => `key${n}`);

function inOwnRacks(count: number): ClusterShape['members'] {
  return nodesInDc('a', count).map((member, n) => ({ ...member, rack: `r${n}` }));
}

async function filledRing(members: number): Promise<ClusterWorld> {
  const { world } = new SimRing({ ...SMALL_SHARDED, members: inOwnRacks(members), partitionBits: 2 });
  await world.start();
  await world.pass(1500);
  assert.deepEqual(await sendPipeline(world, memberAt(world, 0), `MSET ${KEYS.map((key) => `${key} v`).join(' ')}`), [
    'OK',
  ]);
  return world;
}

function memberAt({ members }: ClusterWorld, index: number): SimMember {
  return members[index] as SimMember;
}

/** Returns the result as JSON. */
async function ask(world: ClusterWorld, work: (api: DatabaseApi) => Promise<unknown>, index = 0): Promise<string> {
  const at = memberAt(world, index);
  return JSON.stringify(
    await world.settle(callMembershipApi(at, (growth) => work(new DatabaseApi(at.running, growth, at.clock)))),
  );
}

async function change(world: ClusterWorld, layout: ShardingLayout): Promise<void> {
  assert.equal(await ask(world, (api) => api.changeLayout([0], layout, 12_000)), '"done"');
}

function totalKeyCount({ members }: ClusterWorld): number {
  return members.reduce((sum, { running }) => sum + running.node.engine.valueCount(0), 0);
}

test('blocked clients, watches, scans and expiries keep working through unsharding and sharding', async () => {
  const world = await filledRing(3);
  const [blocked, watching] = [memberAt(world, 1).connectRaw(), memberAt(world, 2).connectRaw()];
  const at = memberAt(world, 0);
  for (const layout of ['unsharded', 'sharded'] as const) {
    blocked.send(encodeRespCommand(['BLPOP', 'a', 'b', '0']));
    watching.send(encodeRespCommand(['WATCH', 'key0']));
    const [first = ''] = await sendPipeline(world, at, 'SCAN 0 COUNT 4 MATCH key*', 'SET brief v PX 1500');
    await change(world, layout);

    const scanned = new Set<string>();
    for (let [cursor, ...keys] = first.split(' '); ;) {
      for (const key of keys) if (key !== '') scanned.add(key);
      if (cursor === '0') break;
      [cursor, ...keys] = (await sendPipeline(world, at, `SCAN ${cursor} MATCH key*`)).join().split(' ');
    }
    assert.deepEqual([...scanned].sort(), KEYS.toSorted());
    await sendPipeline(world, at, 'RPUSH b job', 'SET key0 changed');
    for (const words of [['MULTI'], ['SET', 'key0', 'stale'], ['EXEC']]) watching.send(encodeRespCommand(words));
    await world.until(() => blocked.received.length > 0 && watching.received.length === 4, { withinMs: 30_000 });
    assert.ok(Array.isArray(blocked.received.pop()));
    assert.equal(watching.received.splice(0).at(-1), null);
    await world.until(() => totalKeyCount(world) === 3 * KEYS.length, { withinMs: 30_000 });
  }
});

test('an unsharding whose initiator crashes stays pending, and completes when that member is back', async () => {
  const world = await filledRing(3);
  await ask(world, (api) => api.changeLayout([0], 'unsharded', 0));
  await world.until(() => pendingShardingLayoutSwitchOf(memberAt(world, 1).running.ring.topology) !== undefined, {
    withinMs: 30_000,
    stepMs: 1,
  });
  memberAt(world, 0).crash('process');
  assert.deepEqual(await sendPipeline(world, memberAt(world, 1), 'INCR n'), ['1']);
  assert.match(await ask(world, (api) => api.list(), 1), /"layout":"unsharded",.*"obstacle":"a1 is unreachable/);
  await world.settle(memberAt(world, 0).start());
  await world.until(() => shardingLayoutOf(world.topology, 0) === 'unsharded', { withinMs: 30_000 });
});

test('a cancelled unsharding moves the data back, and a sharding that has taken effect cannot be cancelled', async () => {
  const world = await filledRing(5);
  const isStaged = (): boolean =>
    hasShardingLayoutStagingClass(world.topology) &&
    world.topology.buckets[0]?.placementClass.includes('staging') === true;
  await ask(world, (api) => api.changeLayout([0], 'unsharded', 0));
  await world.until(() => isStaged() && totalKeyCount(world) > 3 * KEYS.length, { withinMs: 30_000 });
  const writer = memberAt(world, 0).connectRaw();
  writer.send(encodeRespCommand(['SET', 'key0', 'staged']));
  assert.doesNotMatch(await ask(world, (api) => api.cancel([0])), /refused/);
  await world.until(() => convergenceProblems(world, []).length === 0, { withinMs: 30_000, stepMs: 100 });
  writer.send(encodeRespCommand(['WAIT', '2', '100']));
  await world.pass(200);
  assert.deepEqual(writer.received, ['OK', 2]);
  assert.deepEqual([world.topology.buckets[0]?.placementClass, totalKeyCount(world)], ['main', 3 * KEYS.length]);
  assert.match(await ask(world, (api) => api.cancel([0])), /none of these databases is changing/);

  await change(world, 'unsharded');
  await ask(world, (api) => api.changeLayout([0], 'sharded', 0));
  await world.until(isStaged, { withinMs: 30_000 });
  assert.match(await ask(world, (api) => api.cancel([0])), /is sharded already: undo that with torc db unshard 0/);
});

test('unsharding is refused if a member could not hold the whole database', () => {
  const { topology } = new SimRing({ ...SMALL_SHARDED, members: inOwnRacks(5), partitionBits: 3 }).world;
  // Five members with 6 GiB each hold three copies of 10 GiB. Three of them need 4 GiB more, and a reserve of 2.5 GiB.
  const check = (freeBytes: number): void => {
    const space = { storedBytes: 6 * GIB, freeBytes, databases: [{ db: 0, bytes: 6 * GIB }] };
    requireDiskSpace(topology, [0], new Map(topology.members.map(({ actor }) => [actor, space])));
  };
  check(6.5 * GIB);
  assert.throws(() => check(6 * GIB), /would need 6656 MiB of free space, but has 6144 MiB/);
});
