/** Checks the GitHub workflows with actionlint. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { filesUnder } from '../source/files.ts';

const ACTIONLINT = process.env['TORC_ACTIONLINT'] ?? 'actionlint';
const skip =
  spawnSync(ACTIONLINT, ['-version']).status !== 0 &&
  'needs actionlint on the PATH or in TORC_ACTIONLINT (conda-forge)';

test('actionlint accepts each workflow, and rejects it with a misspelt key', { skip }, () => {
  const files = filesUnder('.github/workflows', '.yml');
  assert.notEqual(files.length, 0);
  for (const file of files) {
    const lint = (input: string) =>
      spawnSync(ACTIONLINT, ['-stdin-filename', file, '-'], { cwd: root, input, encoding: 'utf8' });
    const text = readFileSync(join(root, file), 'utf8');
    const { status, stdout, stderr } = lint(text);
    assert.equal(status, 0, stdout + stderr);
    assert.equal(lint(text.replace('uses:', 'use:')).status, 1);
  }
});
