/** `torc fsck` reports every damaged membership file that prevents a start, with a remedy that works. */
import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { startErrorMessage } from '@torc/cli/settings/start-error-message';
import { runTorc } from './data-directory.ts';

test('fsck reports each damaged membership file that would prevent a start', async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-state-files-'));
  context.after(() => rmSync(folder, { recursive: true }));
  mkdirSync(join(folder, 'cluster'));
  const names = ['identity', 'cluster/members', 'cluster/topology', 'cluster/starts', 'cluster/heard'];
  for (const name of names) writeFileSync(join(folder, name), 'torc ');
  const { code, stdout } = await runTorc('fsck', folder);
  assert.equal(code, 1);
  for (const name of names) assert.match(stdout, new RegExp(`^error +${name} at byte 0$`, 'm'));
  assert.match(stdout, /Next: If this directory is a copy, copy it again; otherwise /);
});

test("fsck reports a member's missing topology", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-state-files-'));
  context.after(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'identity'), 'torc ');
  assert.match((await runTorc('fsck', folder)).stdout, /the topology file is missing/);
});

test('the startup error for a damaged membership file does not suggest --salvage', () => {
  for (const path of ['identity', 'cluster/topology']) {
    const problem = startErrorMessage(new DamageError(path, 0, 'it says nothing'), 'd', 7379);
    assert.match(
      problem,
      /^d: \S+ is damaged at byte 0: it says nothing\. .*start the member on an empty directory .*--bootstrap/,
    );
    assert.doesNotMatch(problem, /--salvage/);
  }
});
