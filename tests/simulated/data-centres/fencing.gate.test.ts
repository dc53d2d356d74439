/** Fencing a data centre, as in `docs/operating/data-centres.md`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '@torc/base/consistency-level';
import { Replica } from '@torc/cluster/replication/replica';
import { nodesInDc, type SimRing, valuesOf } from '@torc/testkit/sim-ring';
import { assertAllKeysRead, KEYS, start, startRing, writeAll } from '../recovery/ring.ts';
import { apisAt, done, failBack, granted, lose, refusalOf, startDcs } from './procedures.ts';

test('a fence waits for an unreachable receiver that some partitions need for a majority', async () => {
  const cluster = await startRing('fence without receiver', { members: [...nodesInDc('a', 3), ...nodesInDc('b', 1)] });
  const { dcs, growth } = apisAt(cluster, 'a1');
  await lose(cluster, 'b1');
  await granted(cluster, dcs.apply({ action: 'fence', dc: 'b' }));
  await lose(cluster, 'a3');
  await cluster.world.pass(20_000);
  assert.equal(growth.list().at(-1)?.waitsFor, 'a3 to answer and receive replicas');
  await cluster.world.pass(70_000);
  assert.match(growth.list().at(-1)?.waitsFor ?? '', /every partition can elect a leader: start a3, with /);
  await start(cluster, 'a3');
  await done(cluster, 'a1');
  for (const key of KEYS) assert.deepEqual(cluster.storedValues('a3', key), ['a']);
});

/**
 * Fences data centre `a`, which has half of the replicas. Among the survivors only b3 has the latest writes, and its
 * messages are delayed during the election.
 */
async function fenceHalf(): Promise<SimRing> {
  const cluster = await startDcs('fence half', { a: 3, b: 3 });
  const behind = cluster.cutOff('b1', 'b2');
  await cluster.world.pass(3000);
  await writeAll(cluster, 'a1', 'b', KEYS.slice(0, 8));
  await lose(cluster, 'a1', 'a2', 'a3');
  behind.heal();
  await cluster.world.pass(10_000);
  const { dcs } = apisAt(cluster, 'b1');
  assert.equal((await cluster.write('b1', 'other', 'v', 'strict')).code, 'UNAVAILABLE');
  assert.equal((await cluster.write('b1', 'local', 'v', 'local_quorum')).outcome, 'applied');
  const plan = await granted(cluster, dcs.plan({ action: 'fence', dc: 'a' }));
  assert.deepEqual([plan.fenced, plan.atRisk, plan.replacesVoters], [4, 0, true]);
  let slow: { heal(): void } | undefined;
  cluster.node('b1').ring.onChange(({ labels = [] }) => {
    if (labels.length > 0) slow ??= cluster.cutOff('b3');
  });
  await granted(cluster, dcs.apply({ action: 'fence', dc: 'a' }));
  await cluster.world.pass(3000);
  slow?.heal();
  await done(cluster, 'b1');
  await cluster.world.pass(5000);
  return cluster;
}

test('fencing half of the replicas loses no write, even if only one survivor has the latest ones', async () => {
  const cluster = await fenceHalf();
  const values = KEYS.map((_, n) => [n < 8 ? 'b' : 'a']);
  for (const [n, key] of KEYS.entries()) assert.deepEqual(valuesOf(await cluster.read('b1', key, 'strict')), values[n]);
  await lose(cluster, 'b3');
  await writeAll(cluster, 'b1', undefined, KEYS.slice(0, 1));
  await failBack(cluster, 'b1', 'a', 'a1', 'a2', 'a3', 'b3');
  assert.deepEqual(
    KEYS.map((key) => cluster.storedValues('a2', key)),
    values.with(0, []),
  );
  assert.deepEqual(cluster.storedValues('a2', 'local'), ['v']);
});

test('negative control: simple-majority elections after fencing a data centre lose a write', async (t) => {
  t.mock.getter(Replica.prototype, 'votesNeeded', function (this: Replica) {
    return this.majority;
  });
  const cluster = await fenceHalf();
  assert.deepEqual(valuesOf(await cluster.read('b1', KEYS[0] as string, 'strict')), ['a']);
});

/** Writes new keys until `isOver` returns true. Returns the acknowledged keys, with the time at which each was sent. */
async function writeOn(
  cluster: SimRing,
  at: string,
  level: Level,
  isOver: () => boolean,
): Promise<Map<string, number>> {
  const acknowledged = new Map<string, number>();
  for (let count = 0; !isOver(); count += 1) {
    const [key, sentMs] = [`${at} ${level} ${count}`, cluster.world.scheduler.nowMs()];
    if ((await cluster.startWrite(at, key, 'v', level)).outcome === 'applied') acknowledged.set(key, sentMs);
    await cluster.world.sleep(300);
  }
  return acknowledged;
}

for (const [name, copies] of [
  ['half of the replicas and most voters', { a: 3, b: 3 }],
  ['a minority of the replicas', { a: 2, b: 3 }],
] as const) {
  test(`fencing an isolated, running data centre with ${name} loses no write`, async () => {
    const cluster = await startDcs(`fence behind a cut, ${name}`, copies);
    const { network, members, scheduler } = cluster.world;
    const hostsIn = (dc: string): string[] => members.filter((one) => one.dc === dc).map(({ host }) => host);
    let isOver = false;
    const write = (at: string, level: Level): Promise<Map<string, number>> => writeOn(cluster, at, level, () => isOver);
    const writers = [write('a1', 'strict'), write('a2', 'local_quorum'), write('a2', 'quorum'), write('b2', 'strict')];
    await cluster.world.pass(2000);
    const [cut, cutMs] = [network.cut(hostsIn('a'), hostsIn('b')), scheduler.nowMs()];
    await cluster.world.pass(6000);
    await granted(cluster, apisAt(cluster, 'b1').dcs.apply({ action: 'fence', dc: 'a' }));
    await done(cluster, 'b1');
    await writeAll(cluster, 'b1', 'b');
    assert.equal((await cluster.read('a1', KEYS[0] as string, 'strict')).code, 'UNAVAILABLE');
    isOver = true;
    const [strict, local, ...others] = await cluster.world.settle(Promise.all(writers));
    const afterCut = (keys = new Map<string, number>()): number => [...keys.values()].filter((ms) => ms > cutMs).length;
    assert.equal(afterCut(strict), 0);
    assert.ok(afterCut(local) > 10, 'the fenced data centre goes on taking hints');
    cut.heal();
    await failBack(cluster, 'b1', 'a');
    await assertAllKeysRead(cluster, 'a1', 'b');
    for (const key of [strict, local, ...others].flatMap((keys) => Array.from(keys?.keys() ?? [])))
      assert.deepEqual(valuesOf(await cluster.read('a1', key, 'strict')), ['v'], key);
  });
}

test('fencing is refused for a reachable data centre, and must be forced if it holds most replicas', async () => {
  const cluster = await startDcs('fence most', { a: 2, b: 1 });
  const { dcs } = apisAt(cluster, 'b1');
  const fence = { action: 'fence', dc: 'a' } as const;
  assert.match(await refusalOf(cluster, dcs.apply(fence, true)), /a is not lost: a1, a2 answered/);
  assert.match(await refusalOf(cluster, dcs.apply({ action: 'fence', dc: 'c' })), /the data centres are a, b/);
  assert.match(await refusalOf(cluster, dcs.apply({ action: 'failback', dc: 'a' })), /neither evacuated nor fenced/);
  await lose(cluster, 'a1', 'a2');
  const { epoch } = cluster.world.topology;
  assert.match(await refusalOf(cluster, dcs.apply(fence)), /\b4 partitions have no reachable majority/);
  assert.equal(cluster.world.topology.epoch, epoch);
  await granted(cluster, dcs.apply(fence, true));
  await done(cluster, 'b1');
  await assertAllKeysRead(cluster, 'b1', 'a');
  await writeAll(cluster, 'b1', 'b');
  assert.match(await refusalOf(cluster, dcs.apply({ action: 'failback', dc: 'a' })), /a1, a2 did not answer/);
  await failBack(cluster, 'b1', 'a', 'a1', 'a2');
  await assertAllKeysRead(cluster, 'a1', 'b');
});

test('after one of three data centres is fenced, each_quorum needs only the other two', async () => {
  const cluster = await startDcs('fence third', { a: 2, b: 2, c: 2 });
  await lose(cluster, 'c1', 'c2');
  assert.equal((await cluster.write('a1', 'k', 'v', 'each_quorum')).code, 'UNAVAILABLE');
  await granted(cluster, apisAt(cluster, 'a1').dcs.apply({ action: 'fence', dc: 'c' }));
  await cluster.world.pass(5000);
  assert.equal((await cluster.write('a1', 'k', 'v', 'each_quorum')).outcome, 'applied');
  await assertAllKeysRead(cluster, 'b1', 'a');
});
