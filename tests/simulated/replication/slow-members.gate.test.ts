/** A leader that is much slower than the other members hands over. The nightly tier has more cases. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  lossyInterface,
  pauses,
  runBusyLeaderScenario,
  slowDisk,
  slowInterface,
  SlowMemberRing,
} from '@torc/sim/workloads/slow-members';

test('a starved leader hands over, and leads again after it has recovered', async () => {
  const ring = await SlowMemberRing.start({ pauseMs: 200 });
  const [leader] = ring.replicas;
  const fault = await ring.expectHandOver([leader], pauses(150, 30), 6000);
  assert.ok((await ring.medianMsDuring(2000)) < 5);
  fault.heal();
  await ring.world.until(() => leader.running.leaders.overview.leads > 0, { withinMs: 40_000, stepMs: 500 });
  assert.deepEqual(await ring.finish(), []);
});

for (const [cause, slowdown] of [
  ['disk', slowDisk(100, 500)],
  ['network', slowInterface(200)],
  ['loss', lossyInterface(0.3)],
] as const) {
  test(`a leader that is slow (${cause}) hands over, and the others know why`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    const [leader, follower] = ring.replicas;
    await ring.expectHandOver([leader], slowdown, 0);
    const isKnown = (): boolean => follower.running.slowMembers.verdictOf(leader.actor)?.cause === cause;
    await ring.world.until(isKnown, { withinMs: 10_000, stepMs: 250 });
    assert.deepEqual(await ring.finish(), []);
  });
}

test('a leader that is busy with its own work stays', async () => {
  assert.deepEqual(await runBusyLeaderScenario(1, []), []);
});

for (const [name, slowCount, state] of [
  ['both other replicas are slow', 2, 'slow'],
  ['the next replica is on probation', 1, 'recovering'],
] as const) {
  test(`a failover does not wait if ${name}`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    const [leader, ...followers] = ring.replicas;
    const [next] = followers;
    const faults = followers.slice(0, slowCount).map((member) => slowDisk(60, 60)(member, ring.world));
    const verdict = () => next.running.slowMembers.verdictOf(next.actor);
    await ring.world.pass(7000);
    assert.equal(verdict()?.isRecovering, false);
    for (const fault of faults) fault.heal();
    if (state === 'recovering')
      await ring.world.until(() => verdict()?.isRecovering === true, { withinMs: 10_000, stepMs: 500 });
    const { terms } = next.running.leaders.counts;
    leader.crash('process');
    await ring.world.pass(150);
    assert.ok(next.running.leaders.counts.terms > terms);
  });
}
