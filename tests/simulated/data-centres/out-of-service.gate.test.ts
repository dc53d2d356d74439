/** Tests the procedures in `docs/operating/data-centres.md`, and quiescing a member for a reboot. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '@torc/base/consistency-level';
import { changeResultText } from '@torc/cli/membership-changes/change-text';
import { Replica } from '@torc/cluster/replication/replica';
import { DcApi } from '@torc/control/moves/dc-api';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { QuiesceApi } from '@torc/control/balancing/quiesce-api';
import { RingApi } from '@torc/control/ring-api';
import { ringStatus } from '@torc/control/status/ring-status';
import { failureDomainWarnings } from '@torc/server/health/failure-domains';
import { nodesInDc, type SimRing, valuesOf } from '@torc/testkit/sim-ring';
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

function apisAt(cluster: SimRing, id: string): { dcs: DcApi; quiesce: QuiesceApi; growth: MembershipApi } {
  const [member, { clock }] = [cluster.node(id), cluster.sim(id)];
  const growth = new MembershipApi(member, clock);
  return { growth, dcs: new DcApi(member, growth, clock), quiesce: new QuiesceApi(member, growth, clock) };
}

async function granted<T extends object>(cluster: SimRing, work: Promise<T>): Promise<Exclude<T, { refused: string }>> {
  const answer = await cluster.world.settle(work);
  assert.ok(!('refused' in answer), JSON.stringify(answer));
  return answer as Exclude<T, { refused: string }>;
}

async function refusalOf(cluster: SimRing, work: Promise<object>): Promise<string> {
  return JSON.stringify(await cluster.world.settle(work));
}

function startDcs(seed: string, replicaCounts: Readonly<Record<string, number>>): Promise<SimRing> {
  const replicaCountByDc = Object.entries(replicaCounts).map(([dc, count]) => ({ dc, replicaCount: count }));
  const members = replicaCountByDc.flatMap(({ dc, replicaCount: count }) => nodesInDc(dc, count));
  return startRing(seed, { members, replicaCount: members.length, replicaCountByDc });
}

async function done(cluster: SimRing, at: string): Promise<void> {
  const { growth } = apisAt(cluster, at);
  const { epoch } = cluster.world.topology;
  await cluster.world.until(() => cluster.node(at).ring.epoch >= epoch);
  await cluster.world.until(() => growth.list().every(({ state }) => state === 'done'), { withinMs: 180_000 });
}

async function lose(cluster: SimRing, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) cluster.sim(id).crash('process');
  await cluster.world.pass(5000);
}

async function failBack(cluster: SimRing, at: string, dc: string, ...ids: readonly string[]): Promise<void> {
  await start(cluster, ...ids);
  await cluster.world.pass(5000);
  await granted(cluster, apisAt(cluster, at).dcs.apply({ action: 'failback', dc }));
  await done(cluster, at);
  await cluster.world.until(() => isCaughtUp(cluster));
}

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
