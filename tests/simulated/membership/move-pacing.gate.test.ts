/** Tests that the speed of replica moves follows the clients of all members. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';
import { callMembershipApi } from '@torc/sim/cluster/operator';
import { reportClients } from '../recovery/ring.ts';

interface Conditions {
  readonly commandsPerSecond: number;
  /** A member whose clients are delayed. */
  readonly delayed?: string;
  readonly hasLargeReplicas?: boolean;
}

/** Adds a fourth member, and returns the number of concurrent copies after each step. */
async function copiesWhileAdding(t: TestContext, conditions: Conditions): Promise<number[]> {
  const { commandsPerSecond, delayed, hasLargeReplicas = true } = conditions;
  const ring = await SimRing.start({ unsharded: [], partitionBits: 5, partitionsPerMember: 1, hasFixedLatency: true });
  const { world } = ring;
  await reportClients(t, ring, commandsPerSecond);
  const leading = ring.node('n1');
  assert.ok(leading.changes.isLeading);
  if (hasLargeReplicas) t.mock.getter(leading.node.engine.parts.versionSet, 'liveBytes', () => 2 ** 26);
  if (delayed !== undefined) t.mock.method(ring.sim(delayed).clock, 'lagMs', () => 100);
  const copies: number[] = [];
  leading.ring.onChange(({ classes }) => {
    const replicas = classes.flatMap(({ placements }) => placements.flatMap((placement) => placement.replicas));
    copies.push(replicas.filter(({ counted }) => !counted).length);
  });
  const node = { id: 'n4', host: 'n4', rack: 'r', dc: 'a', weight: 100, address: 'n4:6379' };
  await world.settle(callMembershipApi(ring.sim('n1'), (api) => api.apply({ kind: 'add', node })));
  for (let waits = 0; world.topology.changes?.[0]?.state !== 'done'; waits += 1) {
    assert.ok(waits < 300, 'the addition did not finish');
    await ring.read('n3', 'key', 'quorum');
    await world.pass(100);
  }
  return copies.filter((count) => count > 0);
}

test('an idle ring moves sixteen replicas at a time from the start', async (t) => {
  assert.deepEqual(await copiesWhileAdding(t, { commandsPerSecond: 10 }), [16, 8]);
});

test('under a light load, moves start with two replicas and speed up', async (t) => {
  const copies = await copiesWhileAdding(t, { commandsPerSecond: 100 });
  assert.equal(copies[0], 2);
  assert.ok(Math.max(...copies) >= 5, copies.join());
});

test('delayed clients of a member other than the leading voter keep the moves slow, but they finish', async (t) => {
  const copies = await copiesWhileAdding(t, { commandsPerSecond: 100, delayed: 'n3' });
  assert.deepEqual(new Set(copies), new Set([2]));
});

test('small replicas move sixteen at a time even while clients are delayed', async (t) => {
  const conditions = { commandsPerSecond: 100, delayed: 'n3', hasLargeReplicas: false };
  assert.deepEqual(await copiesWhileAdding(t, conditions), [16, 8]);
});
