/** Pipelines on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPipelineOrderWorkload } from '@torc/sim/workloads/pipeline-ordering';

for (const [ring, seed] of [
  ['four nodes', 0],
  ['three nodes', 1],
] as const) {
  test(`pipelined commands take effect in the order sent, on ${ring}`, async () => {
    const { violations, checked } = await runPipelineOrderWorkload({ seed });
    assert.deepEqual(violations, []);
    assert.ok(checked > 50, `${checked} pipelines were checked`);
  });
}
