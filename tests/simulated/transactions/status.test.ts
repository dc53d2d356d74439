/** The figures and problems that operators see, while a command across slots is held between its steps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf, slotOf } from '@torc/base/position';
import { ringStatus } from '@torc/control/status/ring-status';
import type { ClusterView } from '@torc/server/health/cluster-view';
import { crossSlotSummaryOf, inDoubtProblems } from '@torc/server/health/cross-slot-summary';
import type { NodeStatus } from '@torc/server/status';
import { TransactionRing } from '@torc/sim/workloads/transaction-ring';
import { incrementAll } from '@torc/sim/workloads/transaction-scenarios';

function observe({ world }: TransactionRing) {
  const rings = world.members.map(({ running }) => ringStatus(running));
  const answers = new Map(rings.map((ring) => [ring.node, { ring } as NodeStatus]));
  const summary = crossSlotSummaryOf({ answers } as unknown as ClusterView);
  const held = summary && [summary.running, summary.locks, summary.intents, summary.commitRecords, summary.keysInDoubt];
  return { summary, held, problems: [...answers].flatMap(([node, status]) => inDoubtProblems(node, status)) };
}

test('the status follows a command from its locks, through keys in doubt, to its end', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  const [primary, participant] = [x, y].map((key) => ringStatus(ring.leaderOf(key).running).node);
  assert.equal(observe(ring).summary, undefined);

  ring.hold('prepare', y);
  await ring.begin(ring.bystander, ...incrementAll(x, y));
  assert.deepEqual(observe(ring).held, [1, 2, 0, 0, 0]);

  ring.hold('resolve', y);
  await ring.world.pass(100);
  assert.deepEqual(observe(ring).held, [1, 0, 1, 1, 0]);
  assert.deepEqual(observe(ring).problems, []);

  await ring.world.pass(1500);
  const { summary, held, problems } = observe(ring);
  assert.deepEqual(held, [1, 0, 1, 1, 1]);
  const slot = slotOf(ringPositionOf(asciiBytes(x), 0, x.length));
  const { ageMs = 0, ...oldest } = summary?.oldestIntent ?? {};
  assert.deepEqual(oldest, { node: participant, primary: { db: 0, slot, leader: primary } });
  assert.ok(ageMs > 1400 && ageMs < 2000, `${ageMs} ms`);
  assert.match(problems.join(), new RegExp(`^${participant} has 1 key in doubt.* slot ${slot} .* led by ${primary};`));

  await ring.release();
  await ring.world.pass(500);
  assert.deepEqual(observe(ring).held, [0, 0, 0, 0, 0]);
  assert.deepEqual(observe(ring).problems, []);
});

test('the rates cover the last five to ten seconds, and the totals stay', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { x, y } = ring.keys;
  for (let n = 0; n < 20; n += 1) await ring.ask(ring.bystander, ...incrementAll(x, y));
  await ring.ask(ring.bystander, ['EVAL', "return redis.call('MGET', unpack(KEYS))", '2', x, y]);
  await ring.world.pass(4000);
  const rate = observe(ring).summary?.perSecond.committed ?? 0;
  assert.ok(rate >= 2 && rate <= 4, `${rate} per second`);

  await ring.world.pass(6100);
  const { totals, perSecond } = observe(ring).summary ?? {};
  assert.deepEqual(totals, { committed: 20, readOnly: 1, conflicts: 0, failed: 0 });
  assert.deepEqual(perSecond, { committed: 0, readOnly: 0, conflicts: 0, failed: 0 });
});

test('a partition whose intents cannot be loaded is a problem, but one that is still loading is not', async () => {
  const ring = await new TransactionRing(1, []).start();
  const { slotLocks } = ring.bystander.running.transactions.state.node.recordStore;
  slotLocks.setUnloaded(0, true);
  assert.deepEqual(observe(ring).problems, []);
  slotLocks.unloaded.get(0)?.update('in-doubt');
  assert.match(observe(ring).problems.join(), /cannot read the intents of 1 partition, whose keys are all in doubt/);
});
