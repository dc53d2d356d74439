/** Runs the README's quick start in a copy of the checkout without `node_modules`, on the system's Node. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { awaitOutput } from '@torc/testkit/processes/await-output';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { root } from '../../../tools/root.ts';
import { filesUnder } from '../../../tools/source/files.ts';
import { environment, runOutsideCheckout } from '../../support/external-tools.ts';

const PROGRAM = /^```js\n(.*?)^```/ms.exec(readFileSync(join(root, 'README.md'), 'utf8'))?.[1] ?? '';

describe('a fresh clone', { timeout: 600_000 }, () => {
  let clone = '';
  const shell = (line: string): Promise<string> => runOutsideCheckout(clone, 'sh', '-c', `${line} 2>&1`);
  const has = (name: string): boolean => existsSync(join(clone, 'node_modules', name));

  before(() => {
    clone = mkdtempSync(join(tmpdir(), 'torc-clone-'));
    for (const path of filesUnder('', '').filter((name) => name !== '.git'))
      cpSync(join(root, path), join(clone, path));
  });
  after(() => rmSync(clone, { recursive: true, force: true }));

  it('starts a ring with few packages, runs the library example, and completes the install meanwhile', async (t) => {
    const port = await freePortRange(3);
    const flags = ['--port', `${port}`];
    const ring = spawn('npm', ['start', '--', ...flags], { cwd: clone, env: environment(), detached: true });
    const closed = once(ring, 'close');
    t.after(async () => {
      if (ring.pid !== undefined && ring.exitCode === null) process.kill(-ring.pid, 'SIGTERM');
      await closed;
    });
    let output = '';
    for (const stream of [ring.stdout, ring.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const hasEnded = (): boolean => ring.exitCode !== null;
    await awaitOutput(/^torc cluster ready/m, () => output, hasEnded);
    assert.match(output, /^torc: installing \d+ packages that a start needs.*^torc: bundling/ms);
    assert.deepEqual(['typescript', 'oxlint', 'playwright-core'].filter(has), []);

    writeFileSync(join(clone, 'first.mjs'), PROGRAM);
    assert.equal(await shell('node first.mjs'), '101\n');

    const inodes = (): number[] => ['.bin/node', 'pino'].map((name) => statSync(join(clone, 'node_modules', name)).ino);
    const inodesBefore = inodes();
    const outputs = await Promise.all([1, 2].map(() => shell('npm run -s build -- --dry')));
    assert.equal(outputs.join('').match(/^torc: installing \d+ packages for development/gm)?.length, 1);
    assert.deepEqual(inodes(), inodesBefore);
    await shell('npm ls --all');

    using client = await RawRespClient.connect(port);
    assert.equal(await sendCommandLine(client, 'SET greeting hello'), 'OK');
    assert.match(await shell(`npm run -s torc -- get greeting --port ${port + 1}`), /^hello\n?$/);
  });

  it('rejects a package that differs from its hash in the lock file', async () => {
    const path = join(clone, 'package-lock.json');
    const otherHash = `sha512-${Buffer.alloc(64).toString('base64')}`;
    const lock = readFileSync(path, 'utf8').replace(
      /("node_modules\/luaparse": .*?"integrity": ")[^"]+/s,
      `$1${otherHash}`,
    );
    writeFileSync(path, lock);
    await assert.rejects(shell('npm run -s torc -- --version'), /EINTEGRITY.*torc: npm ci failed/s);
  });
});
