/** The replication of patches on a simulated ring. `npm run bugs` shows that these runs detect the planted bugs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import { PATCH_REPLICATION_SCENARIOS, runPatchReplicationWorkload } from '@torc/sim/workloads/patch-replication';

const BRANCHES: Partial<Record<(typeof PATCH_REPLICATION_SCENARIOS)[number], string>> = {
  'a follower flushes': 'follower: a patch is logged whole',
  'a follower differs': 'leader: a follower is compared',
  'a follower gets pieces': 'leader: a follower is copied',
  'nodes crash': 'follower: a patch is logged whole',
};

for (const scenario of PATCH_REPLICATION_SCENARIOS) {
  test(`replicas of a hash and a list that are updated by patches end up equal when ${scenario}`, async () => {
    const reached = new Set<string>();
    // With random crashes, a single run can end before any follower has flushed ahead of its leader.
    for (const seed of scenario === 'nodes crash' ? [SEED, SEED + 1, SEED + 2] : [SEED]) {
      const result = await runPatchReplicationWorkload(scenario, seed, []);
      assert.deepEqual(result.violations, [], `seed ${seed}`);
      for (const name of result.reached.keys()) reached.add(name);
    }
    const branch = BRANCHES[scenario];
    if (branch !== undefined) assert.ok(reached.has(branch), `${branch} was not reached`);
  });
}
