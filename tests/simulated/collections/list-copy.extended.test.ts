/** Sliced commands on a simulated ring with failovers. `npm run bugs` shows that this run detects the planted bug. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import { runListCopyWorkload } from '@torc/sim/workloads/list-copy';

test('an incremental COPY of a large list appears atomically, and loses no concurrent write', async () => {
  const { violations, copies } = await runListCopyWorkload(SEED, []);
  assert.deepEqual(violations, []);
  assert.ok(copies > 2, `${copies} copies were made`);
});
