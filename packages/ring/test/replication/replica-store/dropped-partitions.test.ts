import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  DroppedPartitions,
  MAX_DELETION_DELAY_MS,
  START_DELAY_MS,
} from '../../../src/replication/replica-store/dropped-partitions.ts';
import { PARTITIONS, partitionOf, ReplicaStoreWorld } from '../../support/replica-store-world.ts';

const KEYS = Array.from({ length: 20 }, (_, i) => `k${i}`);
const KEYS_OF_SECOND = KEYS.filter((key) => partitionOf(key) === 1).length;

/** A node with keys in two partitions, of which the first has just moved away and the second is about to. */
async function afterFirstDrop() {
  const world = await new ReplicaStoreWorld().open();
  for (const key of KEYS) world.write(key, 'v');
  await world.flush();
  const moves = { arePending: true, deleted: [] as number[] };
  const dropped = new DroppedPartitions(world.parts, {
    isDropped: () => true,
    expectsMore: () => moves.arePending,
    onDeleted: (partition) => void moves.deleted.push(partition),
  });
  dropped.add(0, PARTITIONS.rangesOf(0));
  await world.scheduler.runFor(MAX_DELETION_DELAY_MS / 2);
  assert.deepEqual([world.count(), dropped.has(0)], [KEYS.length, true]);
  return { world, moves, dropped };
}

test('partitions that move away one after another are deleted together, after the last', async (t) => {
  const { world, moves, dropped } = await afterFirstDrop();
  const dropRanges = t.mock.method(world.parts.engine, 'dropRanges');
  moves.arePending = false;
  dropped.add(1, PARTITIONS.rangesOf(1));
  await world.scheduler.runFor(1000);
  assert.deepEqual([world.count(), moves.deleted, dropRanges.mock.callCount()], [0, [0, 1], 1]);
});

test('a deletion is postponed for a limited time if the moves are paused', async () => {
  const { world } = await afterFirstDrop();
  await world.scheduler.runFor(MAX_DELETION_DELAY_MS / 2 + 1000);
  assert.equal(world.count(), KEYS_OF_SECOND);
});

test('a postponed deletion starts when it is expedited', async () => {
  const { world, dropped } = await afterFirstDrop();
  dropped.expedite();
  await world.scheduler.runFor(1000);
  assert.deepEqual([world.count(), dropped.has(0)], [KEYS_OF_SECOND, false]);
});

test('deletions are not postponed when the disk is nearly full', async (t) => {
  const { world, dropped } = await afterFirstDrop();
  t.mock.getter(world.parts.engine.parts.compactor, 'hasSpareSpace', () => false);
  dropped.add(1, PARTITIONS.rangesOf(1));
  await world.scheduler.runFor(1000);
  assert.equal(world.count(), 0);
});

test('a postponed deletion starts when the disk fills', async (t) => {
  const { world } = await afterFirstDrop();
  t.mock.getter(world.parts.engine.parts.compactor, 'hasSpareSpace', () => false);
  await world.scheduler.runFor(2000);
  assert.equal(world.count(), KEYS_OF_SECOND);
});

test('a postponed deletion does not start after the node has begun to stop', async () => {
  const { world, dropped } = await afterFirstDrop();
  dropped.close();
  await world.scheduler.runFor(2 * MAX_DELETION_DELAY_MS);
  assert.equal(world.count(), KEYS.length);
});

test('a deletion that resumes after a restart waits for gossip about clients, and is then paced', async (t) => {
  const world = await new ReplicaStoreWorld().open();
  for (const key of KEYS) world.write(key, 'v');
  await world.flush();
  const { mock } = t.mock.method(world.parts.pacer, 'slice');
  const hooks = { isDropped: () => true, expectsMore: () => false, onDeleted: () => {} };
  new DroppedPartitions(world.parts, hooks).add(0, PARTITIONS.rangesOf(0));
  await world.scheduler.runFor(START_DELAY_MS / 2);
  world.parts.pacer.ringLoad = () => ({ hasClients: true, lowestAllowance: 1 });
  await world.scheduler.runFor(START_DELAY_MS);
  assert.equal(world.count(), KEYS_OF_SECOND);
  assert.ok(mock.calls.some((call) => call.arguments[0] === 'cleanup'));
});

for (const [conditions, hasClients, isExpedited] of [
  ['is paced while the ring has clients', true, false],
  ['is not paced on an idle ring', false, false],
  ['is not paced if other work waits for it', true, true],
] as const) {
  test(`a deletion ${conditions}`, async (t) => {
    const { world, moves, dropped } = await afterFirstDrop();
    world.parts.pacer.ringLoad = () => ({ hasClients, lowestAllowance: 1 });
    const { mock } = t.mock.method(world.parts.pacer, 'slice');
    moves.arePending = false;
    if (isExpedited) dropped.expedite();
    await world.scheduler.runFor(2000);
    assert.deepEqual(moves.deleted, [0]);
    assert.ok(world.count() < KEYS.length);
    const isPaced = mock.calls.some((call) => call.arguments[0] === 'cleanup');
    assert.equal(isPaced, hasClients && !isExpedited);
  });
}
