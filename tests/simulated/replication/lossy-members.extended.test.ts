/** A member whose links lose packets is found slow and stops leading, and no other member is found slow. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { longTurns, lossyInterface, SlowMemberRing } from '@torc/sim/workloads/slow-members';
import { nodesInDc, SimRing } from '@torc/testkit/sim-ring';

/** Lets time pass, and returns the members that have found themselves slow at any moment. */
async function slowMembersDuring(world: ClusterWorld, seconds: number): Promise<string[]> {
  const ids = new Set<string>();
  for (let second = 0; second < seconds; second += 1) {
    await world.pass(1000);
    for (const { actor, id, running } of world.members)
      if (running.slowMembers.verdictOf(actor) !== undefined) ids.add(id);
  }
  return [...ids];
}

for (const [name, slowdown, options, withinMs] of [
  ['10 % of its packets', lossyInterface(0.1), {}, 10_000],
  ['50 % of its packets', lossyInterface(0.5), {}, 30_000],
  ['30 % of its incoming packets', lossyInterface(0.3, 'in'), {}, 10_000],
  ['30 % of its outgoing packets', lossyInterface(0.3, 'out'), {}, 10_000],
  ['30 % of its packets in a sharded ring of five', lossyInterface(0.3), { nodes: 5, partitionBits: 4 }, 10_000],
] as const) {
  test(`a leader that loses ${name} hands over, and leads again after it has recovered`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200, ...options });
    const { world, replicas } = ring;
    const [leader] = replicas;
    const leads = (): boolean => leader.running.leaders.overview.leads > 0;
    const isSlow = (): boolean => leader.running.slowMembers.verdictOf(leader.actor) !== undefined;
    const fault = slowdown(leader, world);
    await world.until(() => isSlow() && !leads(), { withinMs, stepMs: 250 });
    assert.deepEqual(await slowMembersDuring(world, 15), [leader.id]);
    assert.ok((await ring.medianMsDuring(2000)) < 5);
    fault.heal();
    await world.until(() => !isSlow() && leads(), { withinMs: 90_000, stepMs: 1000 });
    assert.deepEqual(await ring.finish(), []);
  });
}

test('a lossy follower delays nothing, and is not the successor of a leader that stops', async () => {
  const ring = await SlowMemberRing.start({ pauseMs: 200 });
  const [leader, follower, healthy] = ring.replicas;
  lossyInterface(0.3)(follower, ring.world);
  assert.deepEqual(await slowMembersDuring(ring.world, 12), [follower.id]);
  assert.ok((await ring.medianMsDuring(2000)) < 5);
  await ring.world.settle(leader.stop());
  await ring.world.until(() => healthy.running.leaders.overview.leads === 17, { withinMs: 20_000, stepMs: 500 });
});

const HARMLESS: Readonly<Record<string, (ring: SlowMemberRing) => unknown>> = {
  'one link loses 30 %': ({ replicas: [one, other], world }) =>
    world.network.slow([one.host], [other.host], { lossShare: 0.3 }),
  'all links lose 10 %': ({ replicas, world }) => replicas.map((one) => lossyInterface(0.1, 'out')(one, world)),
  'one member loses 0.5 %': ({ replicas, world }) => lossyInterface(0.005)(replicas[0], world),
  'the leader has long turns': ({ replicas, world }) => longTurns(300, 100)(replicas[0], world),
  'both followers have long turns': ({ replicas, world }) =>
    replicas.slice(1).map((one) => longTurns(300, 100)(one, world)),
  'a member was cut off': async ({ replicas, world }) => {
    const cut = world.network.isolate([replicas[0].host]);
    await world.pass(8000);
    cut.heal();
  },
};

for (const [name, begin] of Object.entries(HARMLESS)) {
  test(`no member is slow if ${name}`, async () => {
    const ring = await SlowMemberRing.start({ pauseMs: 200 });
    await begin(ring);
    assert.deepEqual(await slowMembersDuring(ring.world, 40), []);
    assert.deepEqual(await ring.finish(), []);
  });
}

test('a member in a distant data centre is slow only while it loses many packets', async () => {
  const { world } = await SimRing.start({ members: [...nodesInDc('a', 2), ...nodesInDc('b', 1)] });
  const [distant, others] = [['h-b1'], ['h-a1', 'h-a2']];
  // The round trips grow from 80 to 320 ms.
  const detour = world.network.slow(distant, others, { latencyFactor: 4, lossShare: 0.005 });
  assert.deepEqual(await slowMembersDuring(world, 60), []);
  detour.heal();
  world.network.slow(distant, others, { lossShare: 0.3 });
  assert.deepEqual(await slowMembersDuring(world, 15), ['b1']);
});
