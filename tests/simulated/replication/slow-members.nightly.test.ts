/** A leader that is much slower than the other members hands over, and nothing else makes leaders move. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { longTurns, pauses, slowDisk, slowInterface, SlowMemberRing } from '@torc/sim/workloads/slow-members';

const SLOWDOWNS = [
  ['paused for 150 ms in 180', 'paused', pauses(150, 30)],
  ['paused for 50 ms in 100', 'paused', pauses(50, 50)],
  ['paused for 80 ms in 100', 'paused', pauses(80, 20)],
  ['paused for 400 ms in 500', 'paused', pauses(400, 100)],
  ['paused for 900 ms in 1,000', 'paused', pauses(900, 100)],
  ['on a disk that takes 100 ms', 'disk', slowDisk(100, 100)],
  ['on a disk that takes up to 500 ms', 'disk', slowDisk(100, 500)],
  ['behind an interface that adds 25 ms', 'network', slowInterface(200)],
  ['behind an interface that adds 130 ms', 'network', slowInterface(1040)],
] as const;

const leads = ({ running }: SimMember): number => running.leaders.overview.leads;

for (const [name, cause, slowdown] of SLOWDOWNS) {
  test(`a leader ${name} hands over, and leads again after it has recovered`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    const [leader, , observer] = ring.replicas;
    const fault = await ring.expectHandOver([leader], slowdown, 12_000);
    assert.equal(observer.running.slowMembers.verdictOf(leader.actor)?.cause, cause);
    assert.ok((await ring.medianMsDuring(2000)) < 5);
    fault.heal();
    await ring.expectSameLeaders(15_000, [leader]);
    await ring.world.until(() => leads(leader) > 0, { withinMs: 25_000, stepMs: 500 });
    assert.deepEqual(await ring.finish(), []);
  });
}

for (const [name, cause, slowdown] of [SLOWDOWNS[0], SLOWDOWNS[6], SLOWDOWNS[7]]) {
  test(`a follower ${name} delays nothing, and is not the successor of a leader that stops`, async () => {
    const ring = await SlowMemberRing.start();
    const [leader, follower, healthy] = ring.replicas;
    slowdown(follower, ring.world);
    const { terms } = follower.running.leaders.counts;
    assert.ok((await ring.medianMsDuring(7000)) < 5);
    await ring.world.settle(leader.stop());
    await ring.world.pass(2000);
    assert.deepEqual([follower.running.leaders.counts.terms, leads(healthy)], [terms, 17]);
    assert.deepEqual(await ring.finish(), []);
  });

  test(`leaders stay if every member is ${name}`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    // Both ends of a link multiply its latency.
    const each = cause === 'network' ? slowInterface(20) : slowdown;
    for (const member of ring.world.members) each(member, ring.world);
    await ring.expectSameLeaders(15_000);
    assert.equal(ring.replicas[0].running.slowMembers.verdicts.size, 0);
    assert.deepEqual(await ring.finish(), []);
  });
}

for (const [name, , slowdown] of [SLOWDOWNS[0], SLOWDOWNS[6]]) {
  test(`if two of three members are ${name}, the third leads`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    await ring.expectHandOver(ring.replicas.slice(0, 2), slowdown, 12_000);
    assert.deepEqual(await ring.finish(), []);
  });
}

test('a starved member of a sharded ring hands over all its partitions, and is no longer the Sentinel master', async () => {
  const ring = await SlowMemberRing.start({ nodes: 4, partitionBits: 8 });
  const { members } = ring.world;
  for (const { running } of members) running.sentinelMaster.start(() => {});
  await ring.world.pass(1000);
  const masters = (): number[] => [...new Set(members.map(({ running }) => running.sentinelMaster.actor))];
  const slow = members.find(({ actor }) => actor === masters()[0]) as SimMember;
  assert.ok(leads(slow) > 32);
  await ring.expectHandOver([slow], pauses(150, 30), 12_000);
  assert.equal(masters().length, 1);
  assert.notEqual(masters()[0], slow.actor);
  assert.deepEqual(await ring.finish(), []);
});

test('a member that runs for 8 ms in each second hands over hundreds of partitions in time', async () => {
  const ring = await SlowMemberRing.start({ partitionBits: 10, pauseMs: 200 });
  await ring.expectHandOver([ring.replicas[0]], pauses(990, 8), 2000);
  assert.deepEqual(await ring.finish(), []);
});

test('leadership does not follow the clients to a slow member', async () => {
  const ring = await SlowMemberRing.start({ pauseMs: 3 });
  const [, , entry] = ring.replicas;
  await ring.world.until(() => leads(entry) > 0, { withinMs: 10_000, stepMs: 500 });
  await ring.expectHandOver([entry], pauses(30, 60), 6000);
  assert.deepEqual(await ring.finish(), []);
});

test('a leader that is busy with its own work, or paused once, stays', async () => {
  const ring = await SlowMemberRing.start();
  const [leader] = ring.replicas;
  leader.clock.block(200);
  longTurns(150, 1)(leader, ring.world);
  await ring.expectSameLeaders(15_000);
  assert.deepEqual(await ring.finish(), []);
});

test('slowness that comes and goes moves leadership less and less often', async () => {
  const ring = await SlowMemberRing.start({ pauseMs: 1000 });
  const [leader] = ring.replicas;
  const { terms } = leader.running.leaders.counts;
  const partitions = leads(leader);
  for (let cycle = 0; cycle < 5; cycle += 1) {
    const fault = leader.starve(150, 30);
    await ring.world.pass(7000);
    fault.heal();
    await ring.world.pass(35_000);
  }
  assert.equal(leader.running.leaders.counts.terms - terms, partitions);
  assert.deepEqual(await ring.finish(), []);
});

test('a leader that stops for a second in every four does not keep regaining its partitions', async () => {
  const ring = await SlowMemberRing.start({ pauseMs: 200 });
  const [leader] = ring.replicas;
  leader.starve(1000, 3000);
  await ring.world.pass(18_000);
  await ring.expectSameLeaders(40_000, [leader]);
  assert.equal(leads(leader), 0);
  assert.deepEqual(await ring.finish(), []);
});
