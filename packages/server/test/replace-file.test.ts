/** What the replacement of a user's file keeps, and what it refuses. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { replaceFile } from '../src/process/replace-file.ts';

const folder = fs.mkdtempSync(join(tmpdir(), 'torc-replace-'));
const at = (name: string): string => join(folder, name);
after(() => fs.rmSync(folder, { recursive: true }));

test('a chain of links is followed, also to a file that does not exist yet', async () => {
  fs.mkdirSync(at('deep/real'), { recursive: true });
  fs.symlinkSync('deep/real', at('alias'));
  fs.symlinkSync('../second', at('deep/real/first'));
  fs.symlinkSync('target', at('deep/second'));
  for (const content of ['new', 'replaced']) {
    await replaceFile(at('alias/first'), content, 0o600);
    assert.deepEqual(fs.readdirSync(at('deep')).sort(), ['real', 'second', 'target']);
    assert.equal(fs.readFileSync(at('deep/target'), 'utf8'), content);
  }
});

test('a pipe, a directory and a loop of links are refused and stay', async () => {
  execFileSync('mkfifo', [at('pipe')]);
  fs.symlinkSync('loop', at('loop'));
  for (const path of [at('pipe'), folder]) await assert.rejects(replaceFile(path, '', 0o600), /not a regular file/);
  await assert.rejects(replaceFile(at('loop'), '', 0o600), { code: 'ELOOP' });
  assert.ok(fs.lstatSync(at('pipe')).isFIFO() && fs.lstatSync(at('loop')).isSymbolicLink());
});
