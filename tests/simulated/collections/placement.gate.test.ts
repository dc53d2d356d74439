/** Every way of copying, moving or dropping a partition includes the pages of its collections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import type { ShardingLayout } from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { assertList, assertCollectionsIntact, LIST_ELEMENTS, memberAt, pageCount } from './stored-lists.ts';

const KEYS = Array.from({ length: 8 }, (_, n) => `list${n}`);

/** Writes one list at a time, because all of them together would overfill a node's tiny memtables. */
async function fill(world: ClusterWorld, db = 0): Promise<void> {
  for (const key of KEYS) {
    const replies = await sendPipeline(world, memberAt(world, 0), `SELECT ${db}`, `RPUSH ${key} ${LIST_ELEMENTS}`);
    assert.deepEqual(replies, ['OK', '150']);
    await world.pass(200);
  }
}

function allPages({ members }: ClusterWorld, db = 0): number {
  return members.reduce((sum, member) => sum + pageCount(member, db), 0);
}

async function assertLists(world: ClusterWorld): Promise<void> {
  await assertCollectionsIntact(world);
  for (const key of KEYS) await assertList(world, key, LIST_ELEMENTS);
}

async function setLayout(world: ClusterWorld, layout: ShardingLayout): Promise<string> {
  const at = memberAt(world, 0);
  const api = new DatabaseApi(at.running, new MembershipApi(at.running, at.clock), at.clock);
  return JSON.stringify(await world.settle(at.serve(() => api.setLayout([1], layout), 20_000)));
}

test('large lists survive partition moves and splits, and KEYS does not show their internal records', async () => {
  const { world } = await SimRing.start({ ...SMALL_SHARDED, partitionBits: 1, partitionsPerMember: 2 });
  await fill(world);
  const pages = allPages(world);
  assert.ok(pages > 3 * 5 * KEYS.length);
  const node = { id: 'n4', host: 'n4', rack: 'r', dc: 'a', weight: 100, address: 'n4' };
  await world.settle(callMembershipApi(memberAt(world, 0), (growth) => growth.apply({ kind: 'add', node })));
  await world.until(() => world.members.length === 4 && unfinishedMemberChanges(world.topology).length === 0);
  await world.until(() => world.topology.partitionBits === 3);
  await world.until(() => allPages(world) === pages);
  await assertLists(world);
  assert.ok(pageCount(memberAt(world, 3)) > 0);
  const [keys = ''] = await sendPipeline(world, memberAt(world, 3), 'KEYS *');
  assert.deepEqual(keys.split(' ').sort(), KEYS);
});

test('large lists survive a crash of all members, and a member that lost its disk gets them as SSTables', async () => {
  const { world } = await SimRing.start({ ...SMALL_SHARDED, partitionBits: 1, always: ['small-ranges-go-as-tables'] });
  await fill(world);
  const [first, second, filled] = [memberAt(world, 0), memberAt(world, 1), memberAt(world, 2)];
  for (const member of world.members) member.crash('dropped');
  await world.start();
  await assertLists(world);
  for (const { running } of [first, second]) await world.settle(running.node.engine.flush());
  filled.loseDisk();
  await world.settle(filled.start());
  await assertLists(world);
  assert.equal(pageCount(filled), pageCount(first));
  assert.ok(filled.running.leaders.transfers.receiver.receivedBytes > KEYS.length * 1000);
});

test('unsharding frees list records that FLUSHDB left on disk, even if garbage collection missed them', async (t) => {
  const { world } = await SimRing.start({
    ...SMALL_SHARDED,
    nodes: 4,
    partitionBits: 2,
    buckets: DEFAULT_BUCKETS.slice(0, 2),
  });
  await fill(world, 1);
  for (const { running } of world.members) t.mock.method(running.node.collector.garbage, 'add', () => {});
  await sendPipeline(world, memberAt(world, 0), 'SELECT 1', 'FLUSHDB');
  await world.pass(1000);
  t.mock.restoreAll();
  assert.ok(allPages(world, 1) > 0);
  assert.doesNotMatch(await setLayout(world, 'unsharded'), /refused/);
  await world.until(() => allPages(world, 1) === 0);
  await world.pass(1500);
  await fill(world, 1);
  for (const key of KEYS) await assertList(world, key, LIST_ELEMENTS, 1);
});
