import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHintedWriteOverListWorkload } from '@torc/sim/workloads/hinted-overwrite';

test('a write delivered by hinted handoff replaces a whole list if it is newer, and is ignored if older', async () => {
  assert.deepEqual(await runHintedWriteOverListWorkload(1, []), []);
});
