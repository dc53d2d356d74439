/** Members that were listed without racks record their zones, as the pods of a StatefulSet do. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeMember } from '@torc/cluster/topology/edits';
import { memberOf } from '@torc/cluster/topology/topology';
import { DEFAULT_RACK } from '@torc/ring/membership/first-topology';
import { MembershipApi } from '@torc/control/moves/membership-api';
import { adoptZone } from '@torc/control/moves/own-zone';
import { SimRing, SMALL_SHARDED, valuesOf } from '@torc/testkit/sim-ring';

const KEYS = Array.from({ length: 40 }, (_, n) => `key${n}`);

/** The first letter of a name is the member's zone. */
function startRing(names: readonly string[], rackOf = (_: string) => DEFAULT_RACK, replicaCount = 3): Promise<SimRing> {
  const members = names.map((id) => ({ id, host: id, rack: rackOf(id), dc: 'dc1', weight: 1 }));
  return SimRing.start({ ...SMALL_SHARDED, members, replicaCount, partitionBits: 4 });
}

async function adopt(ring: SimRing, ...names: readonly string[]): Promise<void> {
  const adoptions = names.map((id) => adoptZone(ring.node(id), ring.sim(id).clock, id.charAt(0)));
  for (const refusal of await ring.world.settle(Promise.all(adoptions))) assert.equal(refusal, undefined);
}

test('replicas move only when the last member has its zone, and then survive the loss of a zone', async () => {
  const ring = await startRing(['a1', 'a2', 'b1', 'b2', 'c1', 'c2']);
  const view = ring.node('c1').ring;
  const zoneCounts = (): number[] =>
    view.topology.classes
      .flatMap(({ placements }) => placements)
      .map(({ replicas }) => new Set(replicas.map(({ actor }) => memberOf(view.topology, actor)?.id[0])).size);
  for (const key of KEYS) await ring.write('c1', key, key, 'strict');
  const before = zoneCounts();
  assert.ok(before.includes(2));

  await adopt(ring, 'c2', 'c1', 'b2', 'b1', 'a2');
  await ring.world.pass(3000);
  assert.deepEqual([view.topology.changes?.length, zoneCounts()], [0, before]);

  await adopt(ring, 'a1');
  await ring.world.until(() => view.topology.changes?.[0]?.state === 'done');
  assert.deepEqual(new Set(zoneCounts()), new Set([3]));
  await adopt(ring, 'c1');
  assert.equal(view.topology.changes?.length, 1, 'a later start changes nothing');

  ring.cutOff('a1', 'a2');
  await ring.world.pass(5000);
  for (const key of KEYS) assert.deepEqual(valuesOf(await ring.read('c1', key, 'strict')), [key]);
});

test('a member that is cut off records its zone when the network heals', async () => {
  const ring = await startRing(['a1', 'b1', 'c1']);
  const cut = ring.cutOff('c1');
  ring.sim('a1').clock.setTimer(15_000, () => cut.heal());
  await adopt(ring, 'c1');
  assert.equal(ring.node('c1').ring.self?.rack, 'c');
});

test('the next start rebalances if the last member stopped after it had recorded its zone', async () => {
  const ring = await startRing(['a1', 'a2', 'b1', 'c1'], (id) => (id === 'a1' ? DEFAULT_RACK : id.charAt(0)));
  const { actor, clock, running } = ring.sim('a1');
  await ring.world.settle(new MembershipApi(running, clock).edit((now) => changeMember(now, actor, { rack: 'a' })));
  await adopt(ring, 'a1');
  assert.equal(running.ring.topology.changes?.[0]?.kind, 'rebalance');
});

test('a restart does not repeat a rebalance that was cancelled', async () => {
  const names = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];
  const ring = await startRing(names);
  const { clock, running } = ring.sim('a1');
  const membership = new MembershipApi(running, clock);
  const states = (): string[] => membership.list().map(({ state }) => state);
  for (const id of names.toReversed()) await adopt(ring, id);
  await ring.world.settle(membership.cancel(1));
  await adopt(ring, 'a1');
  await ring.world.until(() => states()[0] === 'cancelled');
  await adopt(ring, 'a1');
  assert.deepEqual(states(), ['cancelled']);
});

test('well spread replicas are still rebalanced if the default rack made their shares uneven', async () => {
  const names = ['a1', 'a2', 'b1', 'b2', 'c1', 'c2'];
  const ring = await startRing(names, (id) => (id === 'a1' ? DEFAULT_RACK : id.charAt(0)), 5);
  const view = ring.node('a1').ring;
  const holdsAll = (): boolean =>
    view.topology.classes
      .flatMap(({ placements }) => placements)
      .every(({ replicas }) => replicas.some(({ actor }) => actor === view.actor));
  assert.ok(holdsAll());
  await adopt(ring, 'a1');
  await ring.world.until(() => !holdsAll(), { withinMs: 20_000 });
});
