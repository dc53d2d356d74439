import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { currentCommit, seedVariables } from './seeds.ts';

test('TORC_COMMIT_SEED is derived from the commit hash, while TORC_SEED stays fixed', () => {
  assert.deepEqual(seedVariables(undefined, '00000ff1'), { TORC_SEED: '1', TORC_COMMIT_SEED: '255' });
  assert.deepEqual(seedVariables(undefined, 'ffffffff'), { TORC_SEED: '1', TORC_COMMIT_SEED: '268435455' });
});

test('a seed that the user has set is not replaced by the seed of the commit', () => {
  assert.deepEqual(seedVariables('7', '00000ff1'), {});
});

test('all tests get the fixed seed when git cannot be run', () => {
  assert.deepEqual(seedVariables(undefined, currentCommit(join(root, 'no-such-folder'))), { TORC_SEED: '1' });
});
