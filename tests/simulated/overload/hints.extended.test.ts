/** Tests cuts and hints during an overload on very slow CPUs, where the commands in progress are seconds of work. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { RECOVERY_MS, requestErrors } from '@torc/sim/checkers/liveness';
import { loadTargetOf } from '@torc/sim/cluster/load-target';
import { EPISODE_CPU } from '@torc/sim/cluster/overload-episodes';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { OpenLoopLoad } from '@torc/sim/load/open-loop-load';
import { PlainWrites } from '@torc/sim/load/write-workloads';
import { createSmallRingFixture } from '@torc/sim/workloads/small-ring';

/** Five times the capacity of one leader. */
const PER_SECOND = 160;

async function startRing(unsharded: number[], groups = 8) {
  const cpu = { ...EPISODE_CPU, isSlow: true, isActive: (): boolean => cpu.isSlow };
  const { world } = createSmallRingFixture(1, 'overload with hints', {
    cruelty: 0,
    racks: ['r', 'r', 'r'],
    partitionBits: 4,
    unsharded,
    engineScale: 16,
    levels: SLOPPY_LEVELS,
    overrides: { cpu, diskFaults: {} },
  });
  await world.start();
  const load = new OpenLoopLoad(loadTargetOf(world), new PlainWrites({ groups, pipelineLength: 8 }), PER_SECOND);
  const [leader = assert.fail(), follower = assert.fail(), other = assert.fail()] = world.replicasOf({
    db: 0,
    key: 'k',
  });
  const offer = async (durationMs: number) => requestErrors(await world.settle(load.offer(PER_SECOND, durationMs)));
  const drain = async () => {
    const counts = await world.settle(load.drain(RECOVERY_MS));
    assert.equal(load.pendingCount, 0);
    return requestErrors(counts);
  };
  return { world, cpu, leader, follower, other, offer, drain };
}

const leaderlessCountOf = (member: SimMember) => member.running.router.sloppyCommands;

it('a backlog of hints causes neither long turns nor a further backlog', async () => {
  const { world, cpu, leader, follower, offer, drain } = await startRing([], 1000);
  cpu.isSlow = false;
  world.network.isolate([follower.id]);
  await offer(3000);
  await drain();
  const backlog = leaderlessCountOf(follower);
  assert.ok(backlog > 500, `${backlog} hints`);
  world.network.heal();
  cpu.isSlow = true;
  let longestTurnMs = 0;
  const errors: string[] = [];
  for (let step = 0; step < 120; step += 1) {
    errors.push(...(await offer(50)));
    longestTurnMs = Math.max(longestTurnMs, leader.clock.monotonicMs() - world.scheduler.nowMs());
  }
  assert.ok(longestTurnMs < 400, `a turn took ${longestTurnMs} ms`);
  assert.deepEqual([...errors, ...(await drain())], []);
  assert.ok(leaderlessCountOf(follower) < 1.1 * backlog, `${leaderlessCountOf(follower) - backlog} further hints`);
});

it('a backlog of hints for a few keys delays their commands only briefly', async () => {
  const { world, cpu, follower, offer, drain } = await startRing([0]);
  cpu.isSlow = false;
  await offer(1000);
  const { router } = follower.running;
  const leader = router.leaderOf(router.partitionAt(0, 0) ?? 0);
  const holder = world.members.find(({ actor }) => actor !== leader) ?? assert.fail();
  world.network.isolate([holder.id]);
  await offer(12_000);
  await drain();
  const backlog = leaderlessCountOf(holder);
  assert.ok(backlog * EPISODE_CPU.hintMs > 2 * RECOVERY_MS, `only ${backlog} hints`);
  world.network.heal();
  cpu.isSlow = true;
  await world.settle(world.sleep(RECOVERY_MS));
  assert.equal(holder.running.leaders.hintCount, 0);
});

it('the majority replaces a cut-off leader before its waiting writes become hints', async () => {
  const { world, leader, follower, other, offer } = await startRing([0]);
  await offer(3000);
  world.network.isolate([leader.id]);
  await offer(3000);
  assert.ok(leaderlessCountOf(leader) > 0);
  assert.deepEqual([follower, other].map(leaderlessCountOf), [0, 0]);
});

it('writes on a cut-off node do not time out while older ones are being stored as hints', async () => {
  const { world, offer, drain } = await startRing([0]);
  await offer(3000);
  // The first election is arbitrary, and a leader that is cut off cannot know the outcome of its last writes.
  const follows = ({ actor, running: { router } }: SimMember) =>
    router.leaderOf(router.partitionAt(0, 0) ?? 0) !== actor;
  const follower = world.members.find(follows) ?? assert.fail();
  world.network.isolate([follower.id]);
  assert.deepEqual([...(await offer(3000)), ...(await drain())], []);
  assert.ok(leaderlessCountOf(follower) > 256);
});
