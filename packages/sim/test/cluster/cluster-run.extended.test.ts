/**
 * Tests a whole cluster under faults, that a seed determines its run, and that a plan is plain data. The `sim` steps of
 * the gate and the later tiers run more seeds.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import { ClusterRun } from '../../src/cluster/cluster-run.ts';
import { generatePlan } from '../../src/cluster/plan-generator.ts';
import { parsePlan, countOperations } from '../../src/cluster/plan.ts';
import { runSeed } from '../../src/cluster/seed-run.ts';

test('a high-load simulation violates no invariant, and meets its minimum operation and fault counts', async (t) => {
  t.diagnostic(`seed ${SEED}`);
  // Use more faults than the default, because some of them are scheduled after the last operation.
  const run = await runSeed(generatePlan({ seed: SEED, pace: 'dense', faults: 40 }));
  const where = `TORC_SEED=${SEED} repeats it`;
  assert.deepEqual(run.violations, [], where);
  assert.deepEqual(run.lacks, [], where);
});

test('the same seed gives an identical result and trace hash, and another seed a different hash', async () => {
  const options = { seed: SEED, operations: 400, faults: 8, pace: 'dense' } as const;
  const [one, again] = [await new ClusterRun(options).run(), await new ClusterRun(options).run()];
  assert.deepEqual(one, again);
  const other = await new ClusterRun({ ...options, seed: SEED + 1 }).run();
  assert.notEqual(other.hash, one.hash);
});

test('a simulation plan produces the same run after a round trip through JSON', async () => {
  const plan = generatePlan({ seed: SEED, operations: 200, faults: 8, pace: 'dense' });
  assert.ok(countOperations(plan) >= 200);
  const stored = parsePlan(JSON.parse(JSON.stringify(plan)));
  assert.deepEqual(stored, plan);
  assert.equal((await new ClusterRun({ plan: stored }).run()).hash, (await new ClusterRun({ plan }).run()).hash);
});
