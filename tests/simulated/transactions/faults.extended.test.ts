/** Commands across slots in whole cluster runs. `npm run sim -- --transactions` runs further seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { generatePlan } from '@torc/sim/cluster/plan-generator';

for (const isUnsharded of [false, true]) {
  const layout = isUnsharded ? 'unsharded' : 'sharded';

  test(`commands on several keys are atomic under faults in ${layout} databases, and splitting is caught`, async () => {
    const generated = generatePlan({ seed: 5, operations: 400, changes: 0, dcs: 1, pace: 'dense' });
    const keyGroups = { operations: 70, secondDatabase: layout } as const;
    const workload = { keys: 1, pace: generated.workload.pace, clients: [], keyGroups };
    const plan = { ...generated, shape: { ...generated.shape, isUnsharded }, workload };
    assert.deepEqual((await new ClusterRun({ plan }).run()).violations, []);
    const { violations } = await new ClusterRun({ plan, planted: ['splits-by-default'] }).run();
    assert.match(violations.join(), /^commands on several keys: /);
  });
}

test('commands across slots are strictly serializable under faults and changes of members and layout', async () => {
  const plan = generatePlan({
    seed: 3,
    operations: 600,
    hasKeyGroups: true,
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
