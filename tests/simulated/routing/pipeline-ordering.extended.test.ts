/** Pipelines on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FEATURE_PIPELINED_FORWARDING } from '@torc/base/ports/transport';
import { runPipelineOrderWorkload } from '@torc/sim/workloads/pipeline-ordering';

for (const [ring, seed, lacks] of [
  ['four nodes', 0, []],
  ['three nodes', 1, []],
  ['a ring with a node of an earlier release', 3, [FEATURE_PIPELINED_FORWARDING]],
] as const) {
  test(`pipelined commands take effect in the order sent, on ${ring}`, async () => {
    const { violations, checked } = await runPipelineOrderWorkload({ seed, lacks });
    assert.deepEqual(violations, []);
    assert.ok(checked > 50, `${checked} pipelines were checked`);
  });
}
