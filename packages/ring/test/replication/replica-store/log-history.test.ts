/** Tests the history that is rebuilt from the commit log at startup, and the events that must discard it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Text } from '@torc/base/bytes';
import type { PersistedPartitionState } from '@torc/cluster/replication/persisted-state';
import { logSegmentFileName } from '@torc/storage/commit-log/names';
import { KEY_PREFIX_BYTES } from '@torc/storage/key';
import type { NodeOptions } from '@torc/node/options';
import { TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { decodeDistinctKeys } from '../../../src/replication/replica-store/change-list.ts';
import { resetReplicationState } from '../../../src/replication/replica-store/reset-state.ts';
import {
  logPositionAt,
  ReplicaStoreWorld,
  followerStateOf,
  partitionOf,
  streamStateOf,
  TOPOLOGY,
} from '../../support/replica-store-world.ts';

const PARTITION = partitionOf('k0');
const KEYS = Array.from({ length: 40 }, (_, n) => `k${n}`).filter((key) => partitionOf(key) === PARTITION);
const STOPPED = followerStateOf(undefined, logPositionAt(9), logPositionAt(9));
/**
 * A value large enough to trigger the next bookmark. A bookmark is a log entry with the partitions' replication
 * positions.
 */
const LARGE_VALUE = 'v'.repeat(1024 * 1024);

async function tick(world: ReplicaStoreWorld, lastChange: number): Promise<void> {
  await world.scheduler.runFor(100);
  world.store.tick(
    { lastChanges: new Map([[PARTITION, logPositionAt(lastChange)]]), newestKeys: new Map() },
    world.scheduler.nowMs(),
  );
  await world.turn();
}

/**
 * Creates a complete replica that logs key 0 before its first bookmark of replication positions, and key 1 after it.
 */
async function bookmarked(options?: NodeOptions): Promise<ReplicaStoreWorld> {
  const world = await new ReplicaStoreWorld(1).open(options);
  world.store.markPartition(PARTITION, STOPPED);
  world.write(KEYS[0] as string, 'v');
  await tick(world, 1);
  world.write(KEYS[1] as string, 'v');
  await tick(world, 2);
  return world;
}

/**
 * Summarizes the recovered history: its start position, then for each entry its upper position bound and the indexes of
 * its keys in `KEYS`.
 */
function historyOf({ store }: ReplicaStoreWorld): unknown[] | undefined {
  const history = store.found(PARTITION)?.history;
  const numbersOf = (keys: Uint8Array): number[] =>
    decodeDistinctKeys([keys]).map((key) => KEYS.indexOf(latin1Text(key, KEY_PREFIX_BYTES)));
  return history && [history.since.number, ...history.entries.map(({ upTo, keys }) => [upTo?.number, numbersOf(keys)])];
}

test('after a restart, all keys changed since the first logged replication position are recovered', async () => {
  const options = {
    ...TEST_NODE_OPTIONS,
    engine: { ...TEST_NODE_OPTIONS.engine, memtableBytes: 1 << 23, logBytes: 1 << 23 },
  };
  const world = await bookmarked(options);
  world.write(KEYS[2] as string, LARGE_VALUE);
  await world.turn();
  await tick(world, 3);
  world.write(KEYS[0] as string, undefined);
  await world.turn();
  for (let start = 0; start < 2; start += 1) {
    assert.deepEqual(historyOf(await world.restart('dropped', options)), [1, [3, [1, 2]], [undefined, [0]]]);
    world.store.markPartition(PARTITION, STOPPED);
    await world.turn();
  }
});

test('the replication position is logged again after a flush, but not repeatedly on an idle node', async () => {
  const world = await bookmarked();
  await world.flush();
  await tick(world, 2);
  const { writtenBytes } = world.parts.engine.log;
  for (let n = 0; n < 20; n += 1) await tick(world, 2);
  assert.equal(world.parts.engine.log.writtenBytes, writtenBytes);
  assert.deepEqual(historyOf(await world.restart()), [2]);
});

const withState = (state: PersistedPartitionState['copy']['state']): PersistedPartitionState => ({
  ...STOPPED,
  copy: { ...STOPPED.copy, state },
});

const ENDS: Readonly<Record<string, (world: ReplicaStoreWorld) => void>> = {
  'a full copy': ({ store }) => store.markPartition(PARTITION, withState('behind')),
  damage: ({ store }) => store.markPartition(PARTITION, withState('damaged')),
  'a catch-up': ({ store }) =>
    store.markPartition(PARTITION, followerStateOf(streamStateOf(2, 9, 9), logPositionAt(9), logPositionAt(9))),
  'dropping the replica': ({ store }) => store.drop(PARTITION),
  'a restore from a backup': ({ parts }) => resetReplicationState(parts, TOPOLOGY),
};

for (const [name, end] of Object.entries(ENDS)) {
  test(`after ${name}, a restart recovers no history of changed keys from the commit log`, async () => {
    const world = await bookmarked();
    end(world);
    world.store.markPartition(PARTITION, STOPPED);
    await world.turn();
    assert.equal(historyOf(await world.restart()), undefined);
  });
}

test("after a catch-up, the commit log's history of changed keys starts again at the new log position", async () => {
  const world = await bookmarked();
  ENDS['a catch-up']?.(world);
  world.store.markStream(streamStateOf(2, 9, 9));
  await tick(world, 9);
  assert.deepEqual(historyOf(await world.restart()), [9]);
});

test('the history of changed keys is still recovered from the commit log after a follower becomes leader', async () => {
  const world = await bookmarked();
  world.store.markPartition(PARTITION, followerStateOf(streamStateOf(1, 9, 9), logPositionAt(9), logPositionAt(9)));
  world.store.markStream(streamStateOf(1, 9, 9));
  await world.turn();
  assert.deepEqual(historyOf(await world.restart()), [1, [undefined, [1]]]);
});

test('no change history is recovered from a damaged commit log', async () => {
  const world = await (await bookmarked()).restart();
  world.disk.flipBit(logSegmentFileName(1), 100, 0);
  assert.equal(historyOf(world), undefined);
});

test('an idle leader persists its commit position, even if the last committed append was empty', async () => {
  const world = await new ReplicaStoreWorld(1).open();
  const own = streamStateOf(1, 5, 4);
  world.store.markPartition(PARTITION, followerStateOf(own, logPositionAt(1), logPositionAt(1)));
  world.store.markStream(own);
  Object.assign(own, { number: 7, committed: 6 });
  await tick(world, 5);
  assert.deepEqual((await world.restart()).store.found(PARTITION)?.mark.copy.commit, logPositionAt(6));
});

test('a busy leader spends no sync on its commit position, and stores it within 50 ms of its last write', async () => {
  const world = await new ReplicaStoreWorld(1).open();
  const own = streamStateOf(1, 1, 1);
  const { log } = world.parts.engine;
  const passTick = async (): Promise<void> => {
    await world.scheduler.runFor(9);
    world.store.tick({ lastChanges: new Map(), newestKeys: new Map() }, world.scheduler.nowMs());
    await world.turn();
  };
  world.store.markPartition(PARTITION, followerStateOf(own, logPositionAt(1), logPositionAt(1)));
  await passTick();
  const { batches } = log;
  // The numbers outgrow a one-byte varint, so the stored record also changes its size.
  while (own.number < 201) {
    own.number += 10;
    world.store.markStream(own);
    own.committed = own.number;
    await passTick();
  }
  assert.equal(log.batches - batches, 20);
  for (let ticks = 1; ticks < 5; ticks += 1) await passTick();
  assert.deepEqual((await world.restart()).store.found(PARTITION)?.mark.copy.commit, logPositionAt(201));
});
