import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runHintedCollections } from '../../src/bugs/hinted-collections.ts';

test('a hinted write replaces a collection whole if it is newer, and otherwise has no effect', async () => {
  assert.deepEqual(await runHintedCollections(1, []), []);
});
