/** Work that began under a database's old layout must not harm its keys under the new one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  databasesClosedForShardingChange,
  type ShardingLayout,
  shardingLayoutOf,
} from '@torc/cluster/topology/database-layout';
import { withLabel } from '@torc/cluster/topology/labels';
import { DatabaseApi } from '@torc/control/layout/database-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { type Levels, SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { decodeKeyRanges } from '@torc/ring/replication/replica-store/change-list';
import {
  readBucketFromKeyPrefix,
  collectionPageBucketOf,
  feedBucketOf,
  flushMarkBucketOf,
  rowBucketOf,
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

async function newRing(levels?: Levels): Promise<ClusterWorld> {
  const shape = { nodes: 5, partitionBits: 2, buckets: DEFAULT_BUCKETS.slice(0, 2) };
  const { world } = new SimRing({ ...SMALL_SHARDED, ...shape, levels });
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
    [
      dbs,
      ...[collectionPageBucketOf, rowBucketOf, transactionBucketOf, flushMarkBucketOf, feedBucketOf].map((of) =>
        dbs.map(of),
      ),
    ].flat();
  assert.deepEqual(await covered(), bucketsOf([0, DB]));
  await changeLayout(world, 'unsharded');
  assert.deepEqual(await covered(), bucketsOf([0]));
});

test('a database that release 0.2 has left closed reopens once no member is receiving a partition copy', async () => {
  const world = await newRing();
  const [at, other] = world.members as [SimMember, SimMember];
  const close = (): Promise<unknown> =>
    new MembershipApi(at.running, at.clock).edit((now) => withLabel(now, 'databases-closed', `${DB}@1.1.5123`));
  await world.settle(at.serve(close));
  await world.pass(1500);
  let isCopying = true;
  Object.defineProperty(other.running.leaders, 'hasStagedCopy', { get: () => isCopying });
  assert.match(await setLayout(world, 'unsharded'), /closed databases can reopen only when/);
  isCopying = false;
  await changeLayout(world, 'unsharded');
  assert.equal(databasesClosedForShardingChange(world.topology), undefined);
  assert.equal(await ask(world, SET_ALL), 'OK');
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

test('an MSET accepted by an isolated member on an outdated disk survives stale-key cleanup', async () => {
  const world = await newRing(SLOPPY_LEVELS);
  const { outdated, cut } = await startOutdated(world);
  await world.pass(12_000);
  assert.equal(shardingLayoutOf(outdated.running.ring.topology, DB), 'unsharded');
  assert.equal(await ask(world, SET_ALL, outdated), 'OK');
  cut.heal();
  await world.pass(15_000);
  assert.equal(await ask(world, ['EXISTS', ...KEYS]), KEYS.length);
  assert.equal(totalKeyCount(world), 3 * KEYS.length);
});
