/**
 * Tests the size and age limits on stored hints (hinted handoff). At a limit, writes that need a new hint are refused
 * with the reason, and no hint is dropped. Also tests listing a member's hints.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { waitingHints } from '@torc/control/status/hint-status';
import type { HintPolicy } from '@torc/ring/hints/hint-policy';
import { nodesInDc, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';

async function cutOffRing(hintPolicy: Partial<HintPolicy>): Promise<{ cluster: SimRing; heal: () => Promise<void> }> {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'caps', members: nodesInDc('a', 3), hintPolicy });
  await cluster.write('a1', 'before', 'v', 'all');
  const cut = cluster.cutOff('a1');
  await cluster.world.pass(2000);
  const heal = (): Promise<void> => {
    cut.heal();
    return cluster.world.until(() => cluster.node('a1').leaders.hintCount === 0);
  };
  return { cluster, heal };
}

test('leaderless writes are rejected at the size limit for hints, and the accepted ones are delivered', async () => {
  const { cluster, heal } = await cutOffRing({ hintBytes: 3000 });
  const outcomes: string[] = [];
  for (const key of ['a', 'b', 'c', 'd']) {
    const { code, outcome } = await cluster.write('a1', key, 'v', 'sloppy');
    outcomes.push(code ?? outcome);
  }
  assert.deepEqual(outcomes, ['applied', 'applied', 'applied', 'OOM']);
  await heal();
  for (const key of ['a', 'b', 'c']) assert.deepEqual(valuesOf(await cluster.read('a2', key, 'strict')), ['v']);
  assert.equal((await cluster.write('a1', 'd', 'v', 'one')).outcome, 'applied');
});

test('leaderless writes are rejected at the age limit for hints, also after a restart; reads still work', async () => {
  const { cluster, heal } = await cutOffRing({ hintAgeMs: 5000 });
  await cluster.write('a1', 'old', 'v', 'one');
  await cluster.world.pass(4000);
  assert.equal((await cluster.write('a1', 'in time', 'v', 'one')).outcome, 'applied');
  await cluster.world.pass(1100);
  assert.equal((await cluster.write('a1', 'late', 'v', 'one')).code, 'UNAVAILABLE');
  cluster.sim('a1').crash('process');
  await cluster.world.settle(cluster.sim('a1').start());
  await cluster.world.pass(2000);
  assert.equal((await cluster.write('a1', 'late', 'v', 'sloppy')).code, 'UNAVAILABLE');
  assert.deepEqual(valuesOf(await cluster.read('a1', 'old', 'one')), ['v']);
  await heal();
  assert.deepEqual(valuesOf(await cluster.read('a2', 'old', 'strict')), ['v']);
  assert.deepEqual(valuesOf(await cluster.read('a2', 'late', 'strict')), []);
});

test('a member reports the number, size and age of its pending hints', async () => {
  const { cluster, heal } = await cutOffRing({});
  await cluster.write('a1', 'a', 'v'.repeat(500), 'one');
  await cluster.world.pass(3000);
  await cluster.write('a1', 'b', 'v'.repeat(500), 'one');
  const [{ bytes, oldestMs, ...rest } = assert.fail(), ...more] = waitingHints(cluster.node('a1'));
  assert.deepEqual([rest, more], [{ leader: null, partitions: 1, hints: 2 }, []]);
  assert.ok(bytes > 1000 && bytes < 1200 && oldestMs >= 3000 && oldestMs < 3200, `${bytes} bytes, ${oldestMs} ms`);
  await heal();
  assert.deepEqual(waitingHints(cluster.node('a1')), []);
});
