/** Pipelines on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PIPELINES } from '@torc/base/ports/transport';
import { runPipeliningRing } from '../../src/bugs/pipelining-ring.ts';

for (const [ring, seed, lacks] of [
  ['four nodes', 0, []],
  ['three nodes', 1, []],
  ['a ring with a node of an earlier release', 3, [PIPELINES]],
] as const) {
  test(`pipelines take effect in order on ${ring}`, async () => {
    const { violations, checked } = await runPipeliningRing({ seed, lacks });
    assert.deepEqual(violations, []);
    assert.ok(checked > 50, `${checked} pipelines were checked`);
  });
}
