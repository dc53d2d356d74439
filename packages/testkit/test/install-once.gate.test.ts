import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { promisify } from 'node:util';

const base = mkdtempSync(join(tmpdir(), 'torc-install-'));
after(() => rmSync(base, { recursive: true }));

/** Runs a process whose slow installation logs itself next to the folder, and then executes the code in `last`. */
async function installer(folder: string, last = ''): Promise<void> {
  const program = `
    import { appendFileSync, mkdirSync } from 'node:fs';
    import { installDependencyOnce } from '${new URL('../src/install-once.ts', import.meta.url).href}';
    const folder = process.argv[1];
    installDependencyOnce(folder, '1', () => {
      mkdirSync(folder);
      appendFileSync(folder + '.runs', 'x');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 400);
      ${last};
      return false;
    });`;
  await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program, folder]);
}

test('after an installer is killed, exactly one of three concurrent processes reruns the installation', async () => {
  const folder = join(base, 'tools');
  await assert.rejects(installer(folder, 'process.kill(process.pid, "SIGKILL")'));
  await Promise.all([installer(folder), installer(folder), installer(folder)]);
  assert.equal(readFileSync(`${folder}.runs`, 'utf8'), 'xx');
});
