/** What a process leaves of its pid file. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';

test('at exit, the file behind a link is deleted, and the link stays', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-pid-'));
  t.after(() => rmSync(folder, { recursive: true }));
  symlinkSync('pid', join(folder, 'link'));
  const script = `(await import('${new URL('../src/daemon.ts', import.meta.url).href}')).writePidFile('link')`;
  execFileSync(process.execPath, ['--conditions=torc-src', '--input-type=module', '-e', script], { cwd: folder });
  assert.deepEqual(readdirSync(folder), ['link']);
});
