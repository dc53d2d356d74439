/** Tests that replicas catch up and become equal after nodes crash under load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runCrashCatchUpWorkload } from '@torc/sim/workloads/crash-catch-up';

/** Only odd seeds have short backlogs, and about a third of those send missed keys. */
const SEEDS = [1, 2, 3, 5, 11, 13, 17];

test('replicas converge after crashes under load, by log replay, resent keys and full comparison', async () => {
  const reached = new Set<string>();
  for (const seed of SEEDS) {
    const result = await runCrashCatchUpWorkload(seed, []);
    assert.deepEqual(result.violations, [], `seed ${seed}`);
    for (const name of result.reached.keys()) reached.add(name);
  }
  for (const name of [
    'leader: backlogs are rebuilt from the log',
    'leader: a long backlog is sent',
    'leader: missed keys are sent',
    'leader: a follower is compared',
  ])
    assert.ok(reached.has(name), `${name}: a run that never had it has not tested it`);
});
