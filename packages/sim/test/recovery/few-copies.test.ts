/** Tests recovery of partitions that have only one or two replicas, or that have lost most of their replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { planRecovery } from '@torc/cluster/replication/recovery-plan';
import { type Story, valuesOf } from '../cluster/story.ts';
import {
  assertHeld,
  assertRead,
  damage,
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
async function recover(story: Story): Promise<string | undefined> {
  await story.until(() => story.world.members.every(({ member }) => member?.leaders.recovery.reports().length === 1));
  assert.equal((await story.read('a1', 'key-0', 'strict')).outcome, 'rejected');
  const plan = planRecovery(
    story.world.members.flatMap(
      ({ id, member }) => member?.leaders.recovery.reports().map((one) => ({ ...one, id })) ?? [],
    ),
  );
  if (plan === undefined) return undefined;
  for (const { id } of plan.at) assert.equal(story.node(id).leaders.recovery.recover(plan.step, 'main', [0]), 1);
  return plan.step;
}

test('a single replica survives a restart, and after a lost disk is empty but accepts writes', async () => {
  const story = await startRing('one', { copies: 1 });
  await restart(story, 'a2');
  await assertRead(story, 'a1', 'a');
  await replaceDisks(story, 'a2');
  await story.until(() => isCaughtUp(story));
  for (const key of KEYS) {
    assert.deepEqual(valuesOf(await story.read('a1', key, 'strict')), story.replicas(key)[0] === 'a2' ? [] : ['a']);
  }
  await writeAll(story, 'a1', 'b');
});

test('with two replicas, a strict write needs both, and each can rebuild the other', async () => {
  const story = await startRing('two', { nodes: 2, copies: 2 });
  story.sim('a2').crash('process');
  assert.notEqual((await story.write('a1', 'other', 'b', 'strict')).outcome, 'applied');
  for (const id of ['a2', 'a1']) {
    await replaceDisks(story, id);
    await story.until(() => isCaughtUp(story));
    assertHeld(story, id, 'a');
  }
});

test('after three of five disks are lost, operator recovery keeps the newer surviving replica', async () => {
  const story = await startRing('five', { nodes: 5, copies: 5, partitionBits: 0 });
  const [behind = '', ahead = '', ...lost] = story.replicas('key-0');
  story.sim(behind).crash('process');
  await writeAll(story, ahead, 'b');
  await story.world.pass(100);
  story.sim(ahead).crash('process');
  await replaceDisks(story, ...lost);
  await start(story, behind, ahead);
  assert.equal(await recover(story), 'vote');
  await story.until(() => isCaughtUp(story));
  for (const id of story.replicas('key-0')) assertHeld(story, id, 'b');
});

test('when every replica is corrupt, operator recovery merges their readable keys', async () => {
  const story = await startRing('merge', { nodes: 2, copies: 2, partitionBits: 0 });
  const inOrder = KEYS.toSorted((a, b) => Buffer.compare(rangeOfKey(a).from, rangeOfKey(b).from));
  const damaged = [
    ['a1', inOrder[2] as string],
    ['a2', inOrder[30] as string],
  ] as const;
  for (const [id, key] of damaged) await damage(story, id, rangeOfKey(key));
  const readableAt = (id: string): string[] =>
    KEYS.filter((key) => {
      try {
        return story.held(id, key).length > 0;
      } catch (error) {
        assert.ok(error instanceof DamageError);
        return false;
      }
    });
  const [first, second] = [readableAt('a1'), readableAt('a2')];
  const left = new Set([...first, ...second]);
  assert.ok(left.size > Math.max(first.length, second.length), 'each has keys that the other has lost');
  await story.world.pass(1000);
  assert.deepEqual([await recover(story), await recover(story)], ['discard', 'merge']);
  await story.until(() => isCaughtUp(story));
  for (const key of left) assert.deepEqual(valuesOf(await story.read('a1', key, 'strict')), ['a'], key);
});
