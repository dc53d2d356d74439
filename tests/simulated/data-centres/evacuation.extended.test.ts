/** Evacuating a data centre, and quiescing a member for a reboot. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeResultText } from '@torc/cli/membership-changes/change-text';
import { RingApi } from '@torc/control/ring-api';
import { ringStatus } from '@torc/control/status/ring-status';
import { failureDomainWarnings } from '@torc/server/health/failure-domains';
import { nodesInDc, type SimRing } from '@torc/testkit/sim-ring';
import {
  assertAllKeysRead,
  isCaughtUp,
  KEYS,
  leaderCounts,
  start,
  startRing,
  underLoad,
  writeAll,
} from '../recovery/ring.ts';
import { apisAt, done, failBack, granted, lose, refusalOf, startDcs } from './procedures.ts';

test('a member in maintenance hands over leadership, and its reboot delays no command and moves no replica', async () => {
  const cluster = await startRing('quiesce', { nodes: 4, partitionBits: 3, spareAfterMs: 2000 });
  const { quiesce } = apisAt(cluster, 'a1');
  const [spread, replicas] = [leaderCounts(cluster).join(), KEYS.map((key) => cluster.replicas(key))];
  const reboot = async (): Promise<void> => {
    assert.ok((await granted(cluster, quiesce.set('a2', 30_000))).leads > 0);
    await cluster.world.pass(1000);
    const { leads, needed } = await granted(cluster, quiesce.status('a2'));
    assert.deepEqual([leads, needed], [0, 0]);
    assert.ok((await granted(cluster, quiesce.status('a3'))).needed > 0, 'a second member cannot stop meanwhile');
    await lose(cluster, 'a2');
    assert.deepEqual(
      KEYS.map((key) => cluster.replicas(key)),
      replicas,
    );
    await start(cluster, 'a2');
  };
  assert.ok((await underLoad(cluster, ['a1', 'a4'], reboot, 2)) < 100, 'no command waits as long as for an election');
  await cluster.world.pass(15_000);
  assert.equal(leaderCounts(cluster)[1], 0);
  await cluster.world.until(() => leaderCounts(cluster).join() === spread, { withinMs: 25_000 });
});

test('a host may stop only if no partition of any of its members needs it', async () => {
  const cluster = await startRing('host');
  const ring = new RingApi(cluster.node('a1'), cluster.sim('a1').clock);
  const { host, rack, dc, weight } = cluster.node('a1').ring.self ?? assert.fail();
  await granted(cluster, ring.growth.apply({ kind: 'add', node: { id: 'b', host, rack, dc, weight, address: 'b' } }));
  await done(cluster, 'a1');
  await cluster.world.until(() => isCaughtUp(cluster));
  const needed = async (): Promise<number[]> => [
    (await cluster.world.settle(ring.rolloutStatus('node'))).needed,
    (await cluster.world.settle(ring.rolloutStatus('host'))).needed,
  ];
  assert.deepEqual(await needed(), [0, 0]);
  assert.equal((await granted(cluster, ring.quiesce.status('a1'))).sharedHost, host);
  assert.equal((await granted(cluster, ring.quiesce.set('a3', 30_000))).sharedHost, undefined);
  assert.deepEqual(await needed(), [2, 4]);
});

test('an evacuated data centre gives up all replicas under load, and regains them on failback', async () => {
  const cluster = await startDcs('evacuate', { a: 3, b: 3 });
  await underLoad(
    cluster,
    ['b2'],
    async () => {
      await granted(cluster, apisAt(cluster, 'a1').dcs.apply({ action: 'evacuate', dc: 'a' }));
      await done(cluster, 'b1');
    },
    2,
  );
  const [left] = apisAt(cluster, 'b1').dcs.list();
  assert.deepEqual([left?.state, left?.replicas, left?.voters], ['evacuated', 0, 0]);
  await lose(cluster, 'a1', 'a2', 'a3');
  await writeAll(cluster, 'b1', 'b');
  await failBack(cluster, 'b1', 'a', 'a1', 'a2', 'a3');
  for (const key of KEYS) assert.deepEqual([cluster.replicas(key).length, cluster.storedValues('a3', key)], [6, ['b']]);
});

/** Starts a ring of three replicas whose data centre `b` has one member, and has been evacuated. */
async function startEvacuated(seed: string): Promise<SimRing> {
  const cluster = await startRing(seed, { members: [...nodesInDc('a', 3), ...nodesInDc('b', 1)] });
  await granted(cluster, apisAt(cluster, 'a1').dcs.apply({ action: 'evacuate', dc: 'b' }));
  await done(cluster, 'a1');
  return cluster;
}

test('a failback waits for a receiver that is briefly unreachable', async () => {
  const cluster = await startEvacuated('interrupted failback');
  const { dcs, growth } = apisAt(cluster, 'a1');
  await granted(cluster, dcs.apply({ action: 'failback', dc: 'b' }));
  const cut = cluster.cutOff('b1');
  await cluster.world.pass(20_000);
  const { state, replicasLeft, waitsFor } = growth.list().at(-1) ?? {};
  assert.deepEqual([state, replicasLeft, waitsFor], ['running', 4, 'b1 to answer and receive replicas']);
  cut.heal();
  await done(cluster, 'a1');
  assert.equal(dcs.list()[1]?.replicas, 4);
});

test('a failback ends without a receiver that stays down, which gets its replicas when it returns', async () => {
  const cluster = await startEvacuated('abandoned failback');
  const { dcs, growth } = apisAt(cluster, 'a1');
  await granted(cluster, dcs.apply({ action: 'failback', dc: 'b' }));
  await lose(cluster, 'b1');
  await done(cluster, 'a1');
  const [evacuation, failback = assert.fail()] = growth.list();
  assert.deepEqual([evacuation?.skipped, failback.skipped], [undefined, ['b1']]);
  assert.match(changeResultText(failback), /is done, but unreachable members .*: b1\.$/);
  await start(cluster, 'b1');
  await cluster.world.until(() => KEYS.every((key) => cluster.storedValues('b1', key)[0] === 'a'), {
    withinMs: 90_000,
  });
});

/** Starts an evacuation of data centre `b`, crashes the receiver a3, and waits beyond the timeout of a rebalance. */
async function stallEvacuation(seed: string, nodesInA = 3): Promise<SimRing> {
  const cluster = await startRing(seed, { members: [...nodesInDc('a', nodesInA), ...nodesInDc('b', 1)] });
  const { dcs, growth } = apisAt(cluster, 'a1');
  await granted(cluster, dcs.apply({ action: 'evacuate', dc: 'b' }));
  await lose(cluster, 'a3');
  await cluster.world.pass(90_000);
  const { state, waitsFor } = growth.list().at(-1) ?? {};
  assert.deepEqual([state, waitsFor], ['running', 'a3 to answer and receive replicas']);
  return cluster;
}

/** Waits until no evacuation or other rebalance is running, and asserts that `b` has no replicas at that moment. */
async function assertEvacuationCompletes(cluster: SimRing): Promise<void> {
  const { dcs, growth } = apisAt(cluster, 'a1');
  const hasEnded = () => !growth.list().some(({ kind, state }) => kind === 'rebalance' && state === 'running');
  await cluster.world.until(hasEnded, { withinMs: 180_000 });
  assert.equal(dcs.list()[1]?.replicas, 0);
  await assertAllKeysRead(cluster, 'a1', 'a');
}

test('an evacuation does not end while a receiver is down and the data centre still has replicas', async () => {
  const cluster = await stallEvacuation('stalled evacuation');
  await start(cluster, 'a3');
  await assertEvacuationCompletes(cluster);
  await done(cluster, 'a1');
});

test('a stalled evacuation completes when its receiver is removed', async () => {
  const cluster = await stallEvacuation('removed receiver', 4);
  await granted(cluster, apisAt(cluster, 'a1').growth.apply({ kind: 'remove', node: 'a3' }));
  await assertEvacuationCompletes(cluster);
  await done(cluster, 'a1');
});

test('a stalled evacuation completes when its receiver is replaced', async () => {
  const cluster = await stallEvacuation('replaced receiver');
  const by = { id: 'a4', host: 'h-a4', rack: 'r', dc: 'a', weight: 100, address: 'a4:6379' };
  await granted(cluster, apisAt(cluster, 'a1').growth.apply({ kind: 'replace', node: 'a3', by }));
  await assertEvacuationCompletes(cluster);
  await done(cluster, 'a1');
});

test('a rebalance that supersedes a stalled evacuation also waits for the receiver', async () => {
  const cluster = await stallEvacuation('superseded evacuation');
  const { growth } = apisAt(cluster, 'a1');
  await granted(cluster, growth.apply({ kind: 'rebalance' }));
  await cluster.world.pass(90_000);
  assert.equal(
    growth
      .list()
      .map(({ state }) => state)
      .join(),
    'cancelled,running',
  );
  await start(cluster, 'a3');
  await assertEvacuationCompletes(cluster);
});

test('a stalled evacuation can be cancelled, and a rebalance resumes it', async () => {
  const cluster = await stallEvacuation('cancelled evacuation');
  const { dcs, growth } = apisAt(cluster, 'a1');
  await granted(cluster, growth.cancel(1));
  await cluster.world.until(() => growth.list()[0]?.state === 'cancelled');
  await start(cluster, 'a3');
  await cluster.world.pass(30_000);
  assert.notEqual(dcs.list()[1]?.replicas, 0);
  const warnings = (): string => failureDomainWarnings(ringStatus(cluster.node('a1'))).join();
  assert.match(warnings(), /^data centre b is evacuated, but still holds \d replica/);
  assert.match(await refusalOf(cluster, dcs.apply({ action: 'evacuate', dc: 'b' })), /run torc rebalance/);
  await granted(cluster, growth.apply({ kind: 'rebalance' }));
  await assertEvacuationCompletes(cluster);
  assert.equal(warnings(), '');
});

for (const [role, node] of Object.entries({ receives: 'a3', 'gives up': 'b1' })) {
  test(`an evacuation names the paused change of a member that ${role} its replicas`, async () => {
    const cluster = await startRing('paused', { members: [...nodesInDc('a', 3), ...nodesInDc('b', 1)] });
    const { dcs, growth } = apisAt(cluster, 'a1');
    const { id } = await granted(cluster, growth.apply({ kind: 'weight', node, weight: 50 }));
    await granted(cluster, growth.pause(id));
    await granted(cluster, dcs.apply({ action: 'evacuate', dc: 'b' }));
    await cluster.world.pass(10_000);
    assert.equal(growth.list().at(-1)?.waitsFor, `change ${id}, which is paused: resume or cancel it`);
    await granted(cluster, growth.resume(id));
    await assertEvacuationCompletes(cluster);
  });
}
