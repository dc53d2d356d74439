/** Tests Merkle tree comparison and repair between whole members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, printableText } from '@torc/base/bytes';
import { encodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import type { FollowerComparisonVerdict } from '@torc/ring/anti-entropy/anti-entropy';
import { ringStatus } from '@torc/control/status/ring-status';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { LWW_DB, type SimRing } from '@torc/testkit/sim-ring';
import { runMerkleCatchUpWorkload } from '@torc/sim/workloads/merkle-catch-up';
import { readLocalRecord } from '@torc/sim/cluster/buckets';
import { assertStored, corruptBlocks, isCaughtUp, rangeOfKey, startRing, underLoad } from './ring.ts';

const KEY = 'key-7';

interface Ring {
  readonly cluster: SimRing;
  readonly leader: string;
  readonly follower: string;
}

async function ringOf(seed: string): Promise<Ring> {
  const cluster = await startRing(seed, { partitionBits: 0 });
  const leader = cluster.leader(KEY) as string;
  return { cluster, leader, follower: cluster.replicas(KEY).find((id) => id !== leader) as string };
}

function engineKey(key: string): EngineKey {
  return new EngineKey().pointAt(LWW_DB, asciiBytes(key), 0, key.length);
}

/** Changes one node's copy behind the protocol's back, as a faulty disk or a bug would. */
function tamper(cluster: SimRing, id: string, record: Uint8Array | undefined): void {
  const { engine } = cluster.node(id).node;
  const putter = new LocalRecordOverwriter(engine);
  if (record === undefined) putter.putAbsent(engineKey(KEY));
  else engine.withLoaded(() => putter.put(engineKey(KEY), record, 0, record.length));
  engine.commitNow();
}

/** Runs a verification or a repair on the leader. Returns each follower's result as text, keyed by node name. */
async function check({ cluster, leader }: Ring, aim: 'verify' | 'repair'): Promise<Record<string, string>> {
  const { leaders, node } = cluster.node(leader);
  const verdicts = await cluster.world.settle(leaders.antiEntropy.check(0, aim, 'urgent'));
  return Object.fromEntries((verdicts ?? []).map((one) => [node.nameOf(one.follower), textOf(one)]));
}

function textOf(one: FollowerComparisonVerdict): string {
  if (one.verdict !== 'differs') return one.verdict;
  return one.keys.map(({ key, lacking }) => `${printableText(key.subarray(KEY_PREFIX_BYTES))}: ${lacking}`).join();
}

async function repair(ring: Ring): Promise<void> {
  await check(ring, 'repair');
  await ring.cluster.world.until(() => isCaughtUp(ring.cluster));
  await ring.cluster.world.pass(100);
  assert.deepEqual(Object.values(await check(ring, 'verify')), ['equal', 'equal']);
}

test('a follower that returns under load catches up by Merkle tree comparison and ends up equal', async () => {
  for (const seed of [1, 2]) assert.deepEqual(await runMerkleCatchUpWorkload(seed, []), [], `seed ${seed}`);
});

test('verification reports a key that a follower lost but does not restore it, and repair restores it', async () => {
  const ring = await ringOf('follower lost');
  const { cluster, follower } = ring;
  tamper(cluster, follower, undefined);
  assert.deepEqual(Object.values(await check(ring, 'verify')).sort(), ['equal', `${KEY}: follower`]);
  await cluster.world.pass(2000);
  assert.deepEqual(cluster.storedValues(follower, KEY), []);
  await underLoad(cluster, [ring.leader], () =>
    check(ring, 'repair').then(() => cluster.world.until(() => isCaughtUp(cluster))),
  );
  assertStored(cluster, follower, 'a');
});

/** The differences that all members report in their status. */
function reported({ cluster }: Ring): Record<string, number>[] {
  const counts = cluster.replicas(KEY).map((id) => ringStatus(cluster.node(id)).leaders?.differing ?? {});
  return counts.filter((one) => Object.keys(one).length > 0);
}

test('the ring status reports a diverged replica until it has been repaired', async () => {
  const ring = await ringOf('reported');
  tamper(ring.cluster, ring.follower, undefined);
  await check(ring, 'verify');
  await ring.cluster.world.pass(5000);
  assert.deepEqual(reported(ring), [{ [ring.follower]: 1 }]);
  await check(ring, 'repair');
  await ring.cluster.world.until(() => reported(ring).length === 0, { withinMs: 5000 });
  assertStored(ring.cluster, ring.follower, 'a');
});

test('the ring status still reports a diverged replica after the leader has changed', async () => {
  const ring = await ringOf('reported across leaders');
  const { cluster, leader, follower } = ring;
  const next = cluster.replicas(KEY).find((id) => id !== leader && id !== follower) as string;
  tamper(cluster, follower, undefined);
  await check(ring, 'verify');
  cluster.node(leader).leaders.trusted?.handOver(0, cluster.sim(next).actor);
  await cluster.world.until(() => cluster.leader(KEY) === next && isCaughtUp(cluster));
  assert.deepEqual(reported(ring), [{ [follower]: 1 }]);
  await repair({ ...ring, leader: next });
  assert.deepEqual(reported(ring), []);
});

test('repair restores a key that the leader lost, instead of deleting it from the followers', async () => {
  const ring = await ringOf('leader lost');
  tamper(ring.cluster, ring.leader, undefined);
  assert.deepEqual(Object.values(await check(ring, 'verify')), [`${KEY}: leader`, `${KEY}: leader`]);
  await repair(ring);
  for (const id of ring.cluster.replicas(KEY)) assertStored(ring.cluster, id, 'a');
});

for (const stale of ['leader', 'follower'] as const) {
  test(`repair does not resurrect a deleted key that is still stored on the ${stale}`, async () => {
    const ring = await ringOf(`stale ${stale}`);
    const { cluster } = ring;
    const { node } = cluster.node(ring[stale]);
    const before = encodeRecord(readLocalRecord(node, { db: LWW_DB, key: KEY }) as TorcRecord).slice();
    await cluster.write(ring.leader, KEY, undefined, 'all');
    tamper(cluster, ring[stale], before);
    assert.equal((await check(ring, 'verify'))[ring.follower], `${KEY}: neither`);
    await repair(ring);
    for (const id of cluster.replicas(KEY)) assert.deepEqual(cluster.storedValues(id, KEY), [], id);
  });
}

test('repair does not resurrect a key from one follower after the majority purged its tombstone', async () => {
  const ring = await ringOf('outvoted');
  const { cluster, follower } = ring;
  for (const id of cluster.replicas(KEY)) if (id !== follower) tamper(cluster, id, undefined);
  assert.equal((await check(ring, 'verify'))[follower], `${KEY}: leader`);
  await repair(ring);
  for (const id of cluster.replicas(KEY)) assert.deepEqual(cluster.storedValues(id, KEY), [], id);
});

test('verification reports unknown, not equal, for a follower that is down or has a corrupt block', async () => {
  const ring = await ringOf('unknown');
  const { cluster, follower } = ring;
  await corruptBlocks(cluster, follower, rangeOfKey(KEY));
  assert.equal((await check(ring, 'verify'))[follower], 'unknown');
  await cluster.world.until(() => !cluster.node(follower).leaders.recovery.damage.has(0) && isCaughtUp(cluster));
  await cluster.world.pass(2000);
  assert.equal((await check(ring, 'verify'))[follower], 'equal');
  cluster.sim(follower).crash('process');
  assert.equal((await check(ring, 'verify'))[follower], 'unknown');
});

test('an anti-entropy repair that is started on a follower instead of the leader does nothing', async () => {
  const ring = await ringOf('follower');
  assert.deepEqual(await check({ ...ring, leader: ring.follower }, 'repair'), {});
});
