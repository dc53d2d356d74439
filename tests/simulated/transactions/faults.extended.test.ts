/** Commands across slots in whole cluster runs. `npm run sim -- --transactions` runs further seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { generatePlan } from '@torc/sim/cluster/plan-generator';

async function violationsWithReadsInMulti(seed: number, isUnsharded: boolean): Promise<string> {
  const plan = generatePlan({ seed, faults: 0, changes: 0, dcs: 1, pace: 'dense' });
  const transactions = { clients: 6, operations: 50, keys: 4, splitsReads: true };
  const workload = { keys: 1, pace: { ...plan.workload.pace, pauseMs: 1 }, clients: [], transactions };
  const run = new ClusterRun({ plan: { ...plan, shape: { ...plan.shape, isUnsharded }, workload } });
  return (await run.run()).violations.join();
}

test('the checker accepts a MULTI of reads in an unsharded database', async () => {
  assert.equal(await violationsWithReadsInMulti(1, true), '');
});

test('the checker rejects a split MULTI of reads', async () => {
  // Not every schedule lets a read see half of a command.
  let violations = '';
  for (let seed = 1; seed <= 12 && violations === ''; seed += 1)
    violations = await violationsWithReadsInMulti(seed, false);
  assert.match(violations, /^appends across slots: no serial order/);
});

test('commands across slots are strictly serializable under faults and changes of members and layout', async () => {
  const plan = generatePlan({
    seed: 3,
    operations: 600,
    hasTransactions: true,
    changesLayout: true,
    changesReplicas: true,
  });
  const { violations, reached } = await new ClusterRun({ plan }).run();
  assert.deepEqual(violations, []);
  const missed = ['committed', 'restarted'].filter((branch) => !reached.has(`transaction: ${branch}`));
  assert.deepEqual(missed, []);
  assert.ok(reached.has('backup: snapshot checked'));
});
