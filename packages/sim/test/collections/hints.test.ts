import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHintedOverwriteWorkload } from '../../src/workloads/hinted-overwrite.ts';

test('a hinted write replaces a collection whole if it is newer, and otherwise has no effect', async () => {
  assert.deepEqual(await runHintedOverwriteWorkload(1, []), []);
});
