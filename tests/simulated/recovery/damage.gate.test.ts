/**
 * Tests that a corrupt block never stops a node or reads as missing data, and that the replica is rebuilt from a
 * healthy one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { REPLICATION_STATE_BUCKET } from '@torc/ring/replication/replica-store/state-records';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { keyRangeOfBucket } from '@torc/storage/key';
import { damagedRanges } from '@torc/storage/maintenance/damage';
import { LWW_DB, type SimRing, valuesOf } from '@torc/testkit/sim-ring';
import {
  assertStored,
  assertAllKeysRead,
  corruptBlocks,
  isCaughtUp,
  KEYS,
  rangeOfKey,
  replaceDisks,
  restart,
  start,
  startRing,
  writeAll,
} from './ring.ts';

const KEY = 'key-7';

async function repaired(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  const isRepaired = (id: string): boolean =>
    damagedRanges(cluster.node(id).node.engine).length === 0 &&
    cluster
      .node(id)
      .leaders.recovery.reports()
      .every(({ state }) => state === 'whole');
  await cluster.world.until(() => cluster.probe.counts.has('damage-given-up') && ids.every(isRepaired));
}

for (const replicaCount of [3, 2]) {
  for (const asked of ['the leader', 'a follower']) {
    test(`if the leader of ${replicaCount} replicas is corrupt, a read sent to ${asked} is served by a new leader`, async () => {
      const cluster = await startRing('leader', { replicaCount });
      const [leader = '', follower = ''] = cluster.replicas(KEY);
      await corruptBlocks(cluster, leader, rangeOfKey(KEY));
      assert.deepEqual(valuesOf(await cluster.read(asked === 'the leader' ? leader : follower, KEY, 'quorum')), ['a']);
      assert.notEqual(cluster.leader(KEY), leader);
      await repaired(cluster, leader);
      assertStored(cluster, leader, 'a');
      await cluster.world.until(() => isCaughtUp(cluster) && cluster.leader(KEY) === leader);
    });
  }
}

test('a follower with a corrupt record still applies writes, and is rebuilt even while another member is down', async () => {
  const cluster = await startRing('follower');
  cluster.sim('a1').crash('process');
  await assertAllKeysRead(cluster, 'a2', 'a');
  const follower = cluster.leader(KEY) === 'a2' ? 'a3' : 'a2';
  await corruptBlocks(cluster, follower, rangeOfKey(KEY));
  await writeAll(cluster, 'a2', 'a', [KEY]);
  assert.deepEqual(cluster.storedValues(follower, KEY), ['a']);
  // A follower applies a write without reading the old record. Reading the block's other keys detects the corruption.
  for (const key of KEYS) assert.deepEqual(valuesOf(await cluster.read(follower, key, 'one')), ['a']);
  await repaired(cluster, follower);
  assertStored(cluster, follower, 'a');
  await writeAll(cluster, 'a2', 'b');
});

test('reads at consistency level ONE on a corrupt follower return the right value during its rebuild', async () => {
  const cluster = await startRing('one');
  const follower = cluster.replicas(KEY)[1] as string;
  await corruptBlocks(cluster, follower, rangeOfKey(KEY));
  for (let n = 0; n < 200; n += 1) {
    assert.deepEqual(valuesOf(await cluster.read(follower, KEY, 'one')), ['a']);
    await cluster.world.pass(3);
  }
  assert.ok(cluster.probe.counts.has('damage-given-up'));
});

test('two corrupt followers are both rebuilt, even if their leader restarts', async () => {
  const cluster = await startRing('both');
  const [leader = '', ...followers] = cluster.replicas(KEY);
  for (const id of followers) await corruptBlocks(cluster, id, rangeOfKey(KEY));
  for (const id of followers) assert.throws(() => cluster.storedValues(id, KEY), DamageError);
  await cluster.world.pass(15);
  await restart(cluster, leader);
  await repaired(cluster, ...followers);
  for (const id of followers) assertStored(cluster, id, 'a');
});

test('a corrupt replica does not vote for a candidate that lacks writes which it acknowledged', async () => {
  const cluster = await startRing('witness', { partitionBits: 0 });
  const [leader = '', damaged = '', away = ''] = cluster.replicas(KEY);
  cluster.sim(away).crash('process');
  await writeAll(cluster, leader, 'b');
  await corruptBlocks(cluster, damaged, rangeOfKey(KEY));
  cluster.cutOff(leader);
  assert.throws(() => cluster.storedValues(damaged, KEY), DamageError);
  await cluster.world.until(() => cluster.probe.counts.has('damage-given-up'));
  cluster.sim(damaged).crash('dropped');
  await start(cluster, damaged, away);
  await cluster.world.pass(2000);
  assert.equal((await cluster.read(away, KEY, 'strict')).outcome, 'rejected');
  cluster.world.network.heal();
  await repaired(cluster, damaged);
  await assertAllKeysRead(cluster, away, 'b');
});

test('if a leader finds its own data corrupt while rebuilding a follower, both end up repaired', async () => {
  const cluster = await startRing('page', { partitionBits: 0 });
  const [leader = '', , lost = ''] = cluster.replicas(KEY);
  await corruptBlocks(cluster, leader, rangeOfKey(KEY));
  await replaceDisks(cluster, lost);
  await repaired(cluster, leader, lost);
  for (const id of [leader, lost]) assertStored(cluster, id, 'a');
});

test('a follower with many corrupt blocks is fully rebuilt after a read has found one of them', async () => {
  const cluster = await startRing('many', { partitionBits: 0 });
  const follower = cluster.replicas(KEY)[1] as string;
  await corruptBlocks(cluster, follower, keyRangeOfBucket(LWW_DB));
  assert.throws(() => cluster.storedValues(follower, KEY), DamageError);
  await repaired(cluster, follower);
  assertStored(cluster, follower, 'a');
});

test('a running node rewrites its corrupt replication metadata', async () => {
  const cluster = await startRing('marks', { partitionBits: 0 });
  await corruptBlocks(cluster, 'a2', keyRangeOfBucket(REPLICATION_STATE_BUCKET));
  // Read until no more corruption is reported. This finds the corrupt blocks one at a time, as the scrubber would.
  await cluster.world.until(() => {
    try {
      forEachRecordSync(cluster.node('a2').node.engine, [keyRangeOfBucket(REPLICATION_STATE_BUCKET)], () => {});
      return true;
    } catch (error) {
      assert.ok(error instanceof DamageError);
      return false;
    }
  });
  await repaired(cluster, 'a2');
  const before = cluster.node('a2').leaders.recovery.reports();
  cluster.cutOff('a2');
  await cluster.world.settle(cluster.sim('a2').stop());
  await start(cluster, 'a2');
  await cluster.world.until(() => cluster.node('a2').leaders.hasCompleteReplica(0));
  assert.deepEqual(cluster.node('a2').leaders.recovery.reports()[0]?.position.term, before?.[0]?.position.term);
  assertStored(cluster, 'a2', 'a');
});

test('a node that starts with corrupt replication metadata is rebuilt as after a lost disk', async () => {
  const cluster = await startRing('marks at start');
  await corruptBlocks(cluster, 'a2', keyRangeOfBucket(REPLICATION_STATE_BUCKET));
  await restart(cluster, 'a2');
  assert.equal(cluster.node('a2').recoveryStatus.suspicionCount, 1);
  assertStored(cluster, 'a2', 'a');
});

test('with a single replica, a corrupt key keeps answering DAMAGED, and other keys stay readable', async () => {
  const cluster = await startRing('single', { replicaCount: 1, partitionBits: 0 });
  await corruptBlocks(cluster, cluster.leader(KEY) as string, rangeOfKey(KEY));
  assert.equal((await cluster.read('a2', KEY, 'quorum')).code, 'DAMAGED');
  await cluster.world.pass(3000);
  const answers = new Set<string | undefined>();
  for (const key of KEYS)
    answers.add(await cluster.read('a2', key, 'quorum').then(({ code, values }) => code ?? values[0]));
  assert.deepEqual(answers, new Set(['a', 'DAMAGED']));
});
