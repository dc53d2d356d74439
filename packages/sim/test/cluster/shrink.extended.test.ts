/**
 * Tests the shrinker, which minimizes failing runs: on lists with known causes, and on a cluster run with a planted
 * bug.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '../../src/cluster/cluster-run.ts';
import { generatePlan } from '../../src/cluster/plan-generator.ts';
import { parsePlan, countOperations, type ClusterPlan } from '../../src/cluster/plan.ts';
import { shrinkList, shrinkNumber } from '../../src/cluster/shrink.ts';
import { violationSignature, shrinkPlan } from '../../src/cluster/shrink-plan.ts';

const NUMBERS: readonly number[] = Array.from({ length: 100 }, (_, n) => n);

test('shrinkList keeps only the items that are needed for the failure', async () => {
  for (const culprits of [[7], [0, 99], [13, 14, 60], []]) {
    const fails = async (items: readonly number[]): Promise<boolean> => culprits.every((one) => items.includes(one));
    assert.deepEqual(await shrinkList(NUMBERS, fails, { left: 1000 }), culprits);
  }
});

test('shrinkList stays within its budget of runs, and its result still fails', async () => {
  let asked = 0;
  const fails = async (items: readonly number[]): Promise<boolean> => {
    asked += 1;
    return items.includes(3) && items.includes(77);
  };
  const left = await shrinkList(NUMBERS, fails, { left: 10 });
  assert.equal(asked, 10);
  assert.ok(left.length < 100 && left.includes(3) && left.includes(77));
});

test('shrinkNumber finds the smallest number that fails', async () => {
  for (const least of [1, 2, 63, 100]) {
    assert.equal(await shrinkNumber(100, 1, async (value) => value >= least, { left: 50 }), least);
  }
});

test('the shrinker treats violation messages that differ only in names and numbers as the same failure', () => {
  const one = 'key 0/mixed-1: [c1 at n1 read quorum -> applied c2.1] misses [c3 at n2 write c3.4 one -> applied]';
  const same = 'key 1/mixed-9: [c4 at n3 read all -> applied] misses [c1 at n1 write c1.1 all -> applied]';
  const other = 'key 0/key-1-2: replicas differ after healing: [["n1","1 2"]]';
  assert.equal(violationSignature(one), violationSignature(same));
  assert.notEqual(violationSignature(one), violationSignature(other));
});

/** Dense and small, to keep the test fast: only the shrinker is being tested. */
const drawn = (seed: number): ClusterPlan =>
  generatePlan({
    format: 1,
    seed,
    operations: 400,
    faults: 12,
    pace: 'dense',
    dcs: 1,
    takesDisks: false,
    changes: 0,
    hasCollections: false,
  });

/** Searches for the first seed that fails. A fixed seed would stop failing whenever plan generation changes. */
async function failingPlan(): Promise<ClusterPlan> {
  for (let seed = 1; seed <= 40; seed += 1) {
    const plan = drawn(seed);
    if ((await runPlanted(plan)).length > 0) return plan;
  }
  return assert.fail('the bug is seen in none of forty plans');
}

async function runPlanted(plan: ClusterPlan): Promise<readonly string[]> {
  return (await new ClusterRun({ plan, planted: ['merge-drops-a-sibling'] }).run()).violations;
}

test('a simulation plan that fails on an injected bug shrinks by half or more, and still fails', async () => {
  const found = await failingPlan();
  const shrunk = await shrinkPlan(found, { run: runPlanted, maxRuns: 70 });
  assert.ok(shrunk !== undefined, 'the plan fails with the bug');
  const { plan } = shrunk;
  assert.ok(countOperations(plan) <= countOperations(found) / 2, `${countOperations(plan)} operations`);
  assert.ok(plan.faults.length <= 4, `${plan.faults.length} faults`);
  assert.ok(plan.workload.clients.length <= 4, `${plan.workload.clients.length} clients`);
  const stored = parsePlan(JSON.parse(JSON.stringify(plan)));
  assert.deepEqual(await runPlanted(stored), shrunk.violations);
  assert.deepEqual((await new ClusterRun({ plan: stored }).run()).violations, [], 'it is the bug that was shrunk to');
});

test('the test-case shrinker returns nothing for a simulation plan that does not fail', async () => {
  const small = generatePlan({ seed: 2, operations: 40, faults: 0, pace: 'dense', dcs: 1, hasCollections: false });
  const run = async (plan: ClusterPlan): Promise<readonly string[]> =>
    (await new ClusterRun({ plan }).run()).violations;
  assert.equal(await shrinkPlan(small, { run, maxRuns: 5 }), undefined);
});

test('parsing an invalid simulation plan throws an error that names the problem', () => {
  const change = (part: object): unknown => ({ ...drawn(1), ...part });
  assert.throws(() => parsePlan(change({ format: 3 })), /format/);
  assert.throws(() => parsePlan(change({ faults: [{ ...drawn(1).faults[0], kind: 'flood' }] })), /flood/);
  assert.throws(() => parsePlan(change({ faults: [{ ...drawn(1).faults[0], node: 17 }] })), /17/);
  assert.throws(() => parsePlan(undefined), /plan/);
});
