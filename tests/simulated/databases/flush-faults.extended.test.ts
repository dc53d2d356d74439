/** Flush marks under crashes and faults. `npm run sim -- --flushes` runs further seeds. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { generatePlan } from '@torc/sim/cluster/plan-generator';
import { enumerateFlushCrashes } from '@torc/sim/runs/crash-enumeration';
import { runFlushScenario } from '@torc/sim/workloads/flush-scenarios';

// The other scenarios are detectors of planted bugs, which also run without their bugs.
test('a killed leader leaves all keys of a partition or none, in both layouts', async () => {
  for (const seed of [1, 2]) {
    assert.deepEqual(await runFlushScenario('a leader is killed during a flush', seed, []), [], `seed ${seed}`);
  }
});

test('a crash in a disk operation leaves a flush whole or undone, with the right count', async () => {
  let pendingRuns = 0;
  for await (const { violations, hadPendingMarks } of enumerateFlushCrashes(1, false)) {
    assert.deepEqual(violations, []);
    pendingRuns += Number(hadPendingMarks);
  }
  assert.ok(pendingRuns >= 10, `only ${pendingRuns} restarts found pending marks`);
});

test('flushes neither lose nor revive keys under faults and changes of members and layout', async () => {
  const plan = generatePlan({ seed: 3, operations: 600, hasFlushes: true, changesLayout: true });
  const { violations, reached } = await new ClusterRun({ plan }).run();
  assert.deepEqual(violations, []);
  assert.ok(reached.has('flush: marks written') && reached.has('flush: marks finished'));
});
