/**
 * Tests background expiry in a cluster. Leaders delete expired values on every replica, and one node's clock alone
 * cannot make a value expire.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool } from '@torc/base/buffer-pool';
import { BatchReader } from '@torc/server/backup/batch-reader';
import {
  LWW_DB,
  nodesInDc,
  SIBLINGS_DB,
  SimRing,
  type SimRingOptions,
  TINY_SHARDED,
  valuesOf,
} from '@torc/testkit/sim-ring';

const HOUR_MS = 3_600_000;
const NODES = ['a1', 'a2', 'a3'];
const KEYS = Array.from({ length: 60 }, (_, n) => `k${n}`);

/** Starts three nodes and flushes all keys to SSTables. The keys expire `ttlMs` after their writes began. */
async function filled(ttlMs: number, shape: SimRingOptions = {}): Promise<SimRing> {
  const cluster = await SimRing.start({
    ...TINY_SHARDED,
    seed: 'sweep',
    members: nodesInDc('a', 3),
    partitionBits: 3,
    ...shape,
  });
  await cluster.world.until(() => KEYS.every((key) => cluster.leader(key) !== undefined));
  const expiresAtMs = cluster.node('a1').node.wallMs() + ttlMs;
  const writes = KEYS.map((key) => cluster.startWrite('a1', key, 'v', 'all', { expiresAtMs }));
  for (const { outcome } of await cluster.world.settle(Promise.all(writes))) assert.equal(outcome, 'applied');
  for (const id of NODES) await cluster.world.settle(cluster.node(id).node.flush());
  assert.deepEqual(counts(cluster), [60, 60, 60]);
  return cluster;
}

function counts(cluster: SimRing, ids = NODES): number[] {
  return ids.map((id) => cluster.node(id).node.engine.valueCount(LWW_DB));
}

test('expired keys are deleted from every replica without a read, each by its own leader', async () => {
  const cluster = await filled(5000);
  await cluster.world.pass(8000);
  assert.deepEqual(counts(cluster), [0, 0, 0]);
  for (const id of NODES) {
    const led = KEYS.filter((key) => cluster.leader(key) === id);
    assert.equal(cluster.node(id).node.figures().expiredKeys, led.length);
  }
});

test('a new leader deletes the expired keys that it skipped as a follower', async () => {
  const cluster = await filled(5000);
  // Disable background expiry on a1, which remains a leader.
  cluster.node('a1').node.backgroundWriter.expire = () => 'done';
  await cluster.world.pass(8000);
  const left = KEYS.filter((key) => cluster.leader(key) === 'a1').length;
  assert.ok(left > 0);
  assert.deepEqual(counts(cluster), [left, left, left]);
  cluster.sim('a1').crash('process');
  await cluster.world.until(() => counts(cluster, ['a2', 'a3']).every((count) => count === 0), { withinMs: 5000 });
});

test('a replica that was down during background expiry drops the expired values when it catches up', async () => {
  const cluster = await filled(5000);
  cluster.sim('a3').crash('process');
  await cluster.world.pass(10_000);
  await cluster.world.settle(cluster.sim('a3').start());
  await cluster.world.until(() => counts(cluster).every((count) => count === 0), { withinMs: 10_000 });
});

test('a leader whose wall clock jumps ahead does not expire keys early', async () => {
  const cluster = await filled(20_000);
  cluster.sim('a1').clock.jumpWall(HOUR_MS);
  await cluster.world.pass(10_000);
  assert.deepEqual(counts(cluster), [60, 60, 60]);
  const key = KEYS.find((one) => cluster.leader(one) === 'a1') as string;
  assert.deepEqual(valuesOf(await cluster.read('a2', key, 'one')), ['v']);
  await cluster.world.pass(13_000);
  assert.deepEqual(counts(cluster), [0, 0, 0]);
});

test("a backup keeps keys that look expired only because their leader's clock has jumped ahead", async () => {
  const cluster = await filled(20_000);
  cluster.sim('a1').clock.jumpWall(HOUR_MS);
  const { node } = cluster.node('a1');
  const snapshot = node.engine.snapshots.take();
  const batches = new BatchReader(node, { snapshot, takenMs: node.wallMs() }, new BufferPool(0)).batches({
    databases: [LWW_DB],
    first: 0,
    last: 2 ** 32 - 1,
  });
  const { value: batch } = await cluster.world.settle(batches.next());
  snapshot.close();
  assert.equal(batch?.summary()[1], KEYS.length);
});

test('a sibling that a read finds expired is deleted from every replica', async () => {
  const cluster = await filled(HOUR_MS);
  await cluster.world.until(() => cluster.leader('key', SIBLINGS_DB) !== undefined);
  const leader = cluster.leader('key', SIBLINGS_DB) as string;
  const expiresAtMs = cluster.node(leader).node.wallMs() + 20_000;
  await cluster.world.settle(cluster.startWrite(leader, 'key', 'old', 'all', { db: SIBLINGS_DB, expiresAtMs }));
  await cluster.world.settle(cluster.startWrite(leader, 'key', 'new', 'all', { db: SIBLINGS_DB, context: [] }));
  assert.deepEqual(cluster.storedValues(leader, 'key', SIBLINGS_DB), ['new', 'old']);
  cluster.sim(leader).clock.jumpWall(HOUR_MS);
  assert.deepEqual(valuesOf(await cluster.read(leader, 'key', 'strict', { db: SIBLINGS_DB })), ['new']);
  await cluster.world.pass(100);
  for (const id of NODES) assert.deepEqual(cluster.storedValues(id, 'key', SIBLINGS_DB), ['new']);
});
