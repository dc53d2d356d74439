/** Tests recovery of partitions that have only one or two replicas, or that have lost most of their replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { planPartitionRecovery } from '@torc/cluster/replication/recovery-plan';
import { type SimRing, valuesOf } from '@torc/testkit/sim-ring';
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

/**
 * Runs one round of `torc recover` on a cluster whose only partition is stuck. Returns the recovery step that was
 * chosen.
 */
async function recover(cluster: SimRing): Promise<string | undefined> {
  await cluster.world.until(() =>
    cluster.world.members.every(({ member }) => member?.leaders.recovery.reports().length === 1),
  );
  assert.equal((await cluster.read('a1', 'key-0', 'strict')).outcome, 'rejected');
  const plan = planPartitionRecovery(
    cluster.world.members.flatMap(
      ({ id, member }) => member?.leaders.recovery.reports().map((one) => ({ ...one, id })) ?? [],
    ),
  );
  if (plan === undefined) return undefined;
  for (const { id } of plan.at) assert.equal(cluster.node(id).leaders.recovery.recover(plan.step, 'main', [0]), 1);
  return plan.step;
}

test('a single replica survives a restart, and after a lost disk is empty but accepts writes', async () => {
  const cluster = await startRing('one', { replicaCount: 1 });
  await restart(cluster, 'a2');
  await assertAllKeysRead(cluster, 'a1', 'a');
  await replaceDisks(cluster, 'a2');
  await cluster.world.until(() => isCaughtUp(cluster));
  for (const key of KEYS) {
    assert.deepEqual(valuesOf(await cluster.read('a1', key, 'strict')), cluster.replicas(key)[0] === 'a2' ? [] : ['a']);
  }
  await writeAll(cluster, 'a1', 'b');
});

test('with two replicas, a strict write needs both, and each can rebuild the other', async () => {
  const cluster = await startRing('two', { nodes: 2, replicaCount: 2 });
  cluster.sim('a2').crash('process');
  assert.notEqual((await cluster.write('a1', 'other', 'b', 'strict')).outcome, 'applied');
  for (const id of ['a2', 'a1']) {
    await replaceDisks(cluster, id);
    await cluster.world.until(() => isCaughtUp(cluster));
    assertStored(cluster, id, 'a');
  }
});

test('after three of five disks are lost, operator recovery keeps the newer surviving replica', async () => {
  const cluster = await startRing('five', { nodes: 5, replicaCount: 5, partitionBits: 0 });
  const [behind = '', ahead = '', ...lost] = cluster.replicas('key-0');
  cluster.sim(behind).crash('process');
  await writeAll(cluster, ahead, 'b');
  await cluster.world.pass(100);
  cluster.sim(ahead).crash('process');
  await replaceDisks(cluster, ...lost);
  await start(cluster, behind, ahead);
  assert.equal(await recover(cluster), 'vote');
  await cluster.world.until(() => isCaughtUp(cluster));
  for (const id of cluster.replicas('key-0')) assertStored(cluster, id, 'b');
});

test('when every replica is corrupt, operator recovery merges their readable keys', async () => {
  const cluster = await startRing('merge', { nodes: 2, replicaCount: 2, partitionBits: 0 });
  const inOrder = KEYS.toSorted((a, b) => Buffer.compare(rangeOfKey(a).from, rangeOfKey(b).from));
  const damaged = [
    ['a1', inOrder[2] as string],
    ['a2', inOrder[30] as string],
  ] as const;
  for (const [id, key] of damaged) await corruptBlocks(cluster, id, rangeOfKey(key));
  const readableAt = (id: string): string[] =>
    KEYS.filter((key) => {
      try {
        return cluster.storedValues(id, key).length > 0;
      } catch (error) {
        assert.ok(error instanceof DamageError);
        return false;
      }
    });
  const [first, second] = [readableAt('a1'), readableAt('a2')];
  const left = new Set([...first, ...second]);
  assert.ok(left.size > Math.max(first.length, second.length), 'each has keys that the other has lost');
  await cluster.world.pass(1000);
  assert.deepEqual([await recover(cluster), await recover(cluster)], ['discard', 'merge']);
  await cluster.world.until(() => isCaughtUp(cluster));
  for (const key of left) assert.deepEqual(valuesOf(await cluster.read('a1', key, 'strict')), ['a'], key);
});
