/** Work that began under a database's old layout must not harm its keys under the new one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  databasesClosedForShardingChange,
  type ShardingLayout,
  shardingLayoutOf,
} from '@torc/cluster/topology/database-layout';
import { DatabaseApi } from '@torc/node/layout/database-api';
import { MembershipApi } from '@torc/node/moves/membership-api';
import { decodeKeyRanges } from '@torc/node/replication/replica-store/change-list';
import {
  readBucketFromKeyPrefix,
  collectionPageBucketOf,
  flushMarkBucketOf,
  transactionBucketOf,
} from '@torc/storage/key';
import { STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS } from '@torc/storage/state-variable-ids';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import type { Reply } from '@torc/wire/resp/reply';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';

const DB = 1;
const KEYS = Array.from({ length: 24 }, (_, n) => `key${n}`);
const SET_ALL = ['MSET', ...KEYS.flatMap((key) => [key, 'value'])];

/** By default the members seem to run release 0.2, so that an empty database is closed for its change. */
async function newRing(lacks = ['layout-changes']): Promise<ClusterWorld> {
  const shape = { nodes: 5, partitionBits: 2, buckets: DEFAULT_BUCKETS.slice(0, 2) };
  const { world } = new SimRing({ ...SMALL_SHARDED, ...shape, lacks });
  await world.start();
  await world.pass(2500);
  return world;
}

/** Returns the result as JSON. */
async function setLayout(world: ClusterWorld, layout: ShardingLayout): Promise<string> {
  const at = world.members[0] as SimMember;
  const api = new DatabaseApi(at.running, new MembershipApi(at.running, at.clock), at.clock);
  return JSON.stringify(await world.settle(at.serve(() => api.setLayout([DB], layout), 20_000)));
}

async function changeLayout(world: ClusterWorld, layout: ShardingLayout): Promise<void> {
  assert.doesNotMatch(await setLayout(world, layout), /refused/);
  await world.pass(1500);
}

async function ask(world: ClusterWorld, command: string[], at = world.members[0]): Promise<Reply | undefined> {
  const connection = (at as SimMember).connectRaw();
  for (const words of [['SELECT', String(DB)], command]) connection.send(encodeRespCommand(words));
  await world.pass(2000);
  return connection.received[1];
}

function keyCount({ running }: SimMember): number {
  return running.node.engine.valueCount(DB);
}

function totalKeyCount(world: ClusterWorld): number {
  return world.members.reduce((sum, member) => sum + keyCount(member), 0);
}

test('a delayed cleanup of a moved partition deletes no keys of a database that was unsharded meanwhile', async () => {
  const world = await newRing();
  let resume = (): void => {};
  const ended = new Promise<void>((resolve) => (resume = resolve));
  for (const { running } of world.members) {
    const { store: copies, partitions } = running.leaders;
    // Deletions wait for this promise.
    Object.defineProperty(running.node.engine.parts.dropping, 'ended', { value: ended });
    for (const { partition } of partitions.all()) if (!copies.holds(partition)) copies.drop(partition);
  }
  await changeLayout(world, 'unsharded');
  assert.equal(await ask(world, SET_ALL), 'OK');
  resume();
  await world.pass(3000);
  assert.equal(totalKeyCount(world), 3 * KEYS.length);
});

test("a follower's catch-up stops copying a database once unsharding has moved it to another partition", async () => {
  const world = await newRing();
  const { leaders } = (world.members[0] as SimMember).running;
  const ranges = leaders.partitions.rangesOf(0);
  const covered = async (): Promise<number[]> => {
    for (; ; await world.pass(5)) {
      const page = leaders.store.page(0, undefined, ranges);
      if (page !== undefined) return decodeKeyRanges(page.changes).map(({ from }) => readBucketFromKeyPrefix(from, 0));
    }
  };
  const bucketsOf = (dbs: number[]) =>
    [dbs, ...[collectionPageBucketOf, transactionBucketOf, flushMarkBucketOf].map((of) => dbs.map(of))].flat();
  assert.deepEqual(await covered(), bucketsOf([0, DB]));
  await changeLayout(world, 'unsharded');
  assert.deepEqual(await covered(), bucketsOf([0]));
});

test('unsharding waits, with the database unavailable, while a member is receiving a partition copy', async () => {
  const world = await newRing();
  let isCopying = true;
  const get = (): boolean => isCopying && shardingLayoutOf(world.topology, DB) === 'unsharded';
  Object.defineProperty((world.members[1] as SimMember).running.leaders, 'hasStagedCopy', { get });
  assert.match(await setLayout(world, 'unsharded'), /n2 is receiving a copy.*stay closed/);
  isCopying = false;
  await changeLayout(world, 'unsharded');
  assert.equal(databasesClosedForShardingChange(world.topology), undefined);
});

test('unsharding repeats a survey that a newer topology has invalidated, and gives up if that continues', async () => {
  const world = await newRing();
  const { databases, ring } = (world.members[0] as SimMember).running;
  const collect = databases.collect.bind(databases);
  let surveysWithNewerEpoch = Number.POSITIVE_INFINITY;
  databases.collect = async () => {
    const reports = [...(await collect())];
    const isClosed = databasesClosedForShardingChange(ring.topology) !== undefined;
    const added = isClosed && surveysWithNewerEpoch-- > 0 ? 1 : 0;
    return new Map(
      reports.map(([actor, one]) => [actor, typeof one === 'string' ? one : { ...one, epoch: one.epoch + added }]),
    );
  };
  assert.match(await setLayout(world, 'unsharded'), /the topology changed meanwhile/);
  assert.equal(shardingLayoutOf(world.topology, DB), 'sharded');
  assert.equal(databasesClosedForShardingChange(world.topology), undefined);
  // Both surveys of the first attempt.
  surveysWithNewerEpoch = 2;
  await changeLayout(world, 'unsharded');
  assert.equal(shardingLayoutOf(world.topology, DB), 'unsharded');
});

/** Starts a member, cut off, on a disk that has keys from before the database was emptied and sharded again. */
async function startOutdated(world: ClusterWorld): Promise<{ outdated: SimMember; cut: { heal(): void } }> {
  await changeLayout(world, 'unsharded');
  await ask(world, ['MSET', ...KEYS.flatMap((key) => [`old-${key}`, 'value'])]);
  const outdated = world.members.findLast((member) => keyCount(member) > 0) as SimMember;
  const image = outdated.copyDisk();
  assert.equal(await ask(world, ['DEL', ...KEYS.map((key) => `old-${key}`)]), KEYS.length);
  await changeLayout(world, 'sharded');

  outdated.crash('process');
  outdated.restoreDisk(image);
  const cut = world.network.isolate([outdated.host]);
  await world.settle(outdated.start());
  return { outdated, cut };
}

test('a member on a disk image from before sharding drops its stale keys, even if it crashes midway', async () => {
  const world = await newRing();
  const { outdated, cut } = await startOutdated(world);
  // The member stores the new topology, but never gets as far as applying it.
  const { maintenance } = outdated.running.leaders.leadership ?? assert.fail('replication has not begun');
  maintenance.discard = (): void => {};
  outdated.running.leaders.store.drop = (): void => {};
  outdated.running.node.engine.setStatesLater = (): void => {};
  cut.heal();
  while (shardingLayoutOf(outdated.running.ring.topology, DB) === 'unsharded') await world.pass(1);
  outdated.crash('process');
  await world.settle(outdated.start());
  await world.pass(15_000);
  assert.equal(totalKeyCount(world), 0);
  assert.equal(outdated.running.node.engine.state(STATE_MAY_HAVE_OLD_SHARDING_LAYOUT_KEYS), 0);
});

for (const [protocol, lacks] of Object.entries({ closing: ['layout-changes'], switching: [] })) {
  test(`an MSET accepted by an isolated member on an outdated disk survives stale-key cleanup after ${protocol}`, async () => {
    const world = await newRing(lacks);
    const { outdated, cut } = await startOutdated(world);
    await world.pass(12_000);
    assert.equal(shardingLayoutOf(outdated.running.ring.topology, DB), 'unsharded');
    assert.equal(await ask(world, SET_ALL, outdated), 'OK');
    cut.heal();
    await world.pass(15_000);
    assert.equal(await ask(world, ['EXISTS', ...KEYS]), KEYS.length);
    assert.equal(totalKeyCount(world), 3 * KEYS.length);
  });
}
