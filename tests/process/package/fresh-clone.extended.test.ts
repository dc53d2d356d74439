/**
 * Runs the README's quick start in a copy of the checkout without `node_modules`, on the system's Node. A mock registry
 * serves the packages from npm's cache.
 */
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
import { type MockPackage, MockRegistry } from './mock-registry.ts';

const PROGRAM = /^```js\n(.*?)^```/ms.exec(readFileSync(join(root, 'README.md'), 'utf8'))?.[1] ?? '';

describe('a fresh clone', { timeout: 600_000 }, () => {
  let clone = '';
  const shell = (line: string): Promise<string> => runOutsideCheckout(clone, 'sh', '-c', `${line} 2>&1`);
  let registry: MockRegistry;

  before(async () => {
    const cache = (await runOutsideCheckout(root, 'npm', 'config', 'get', 'cache')).trim();
    // The package `node` installs its program from a further package.
    const packages = ['package-lock.json', 'node_modules/node/node_modules/.package-lock.json'].flatMap(packagesIn);
    registry = new MockRegistry(packages, (one) => cachedTarball(cache, one));
    await registry.listen();
    clone = mkdtempSync(join(tmpdir(), 'torc-clone-'));
    for (const path of filesUnder('', '').filter((name) => name !== '.git'))
      cpSync(join(root, path), join(clone, path));
  });
  after(() => {
    registry.close();
    rmSync(clone, { recursive: true, force: true });
  });

  it('installs from a private registry, starts a ring, and runs the library example and other scripts', async (t) => {
    const port = await freePortRange(3);
    const flags = ['--port', `${port}`];
    const env = { ...environment(), ...registry.environment(join(clone, 'build', 'cache')), NODE_ENV: 'production' };
    const ring = spawn('npm', ['start', '--', ...flags], { cwd: clone, env, detached: true });
    const closed = once(ring, 'close');
    t.after(async () => {
      if (ring.pid !== undefined && ring.exitCode === null) process.kill(-ring.pid, 'SIGTERM');
      await closed;
    });
    let output = '';
    for (const stream of [ring.stdout, ring.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
    const hasEnded = (): boolean => ring.exitCode !== null;
    await awaitOutput(/^torc cluster ready/m, () => output, hasEnded);
    assert.match(output, /^torc: installing.*^torc: bundling/ms);

    writeFileSync(join(clone, 'first.mjs'), PROGRAM);
    assert.equal(await shell('node first.mjs'), '101\n');

    const inodes = (): number[] => ['.bin/node', 'pino'].map((name) => statSync(join(clone, 'node_modules', name)).ino);
    const inodesBefore = inodes();
    assert.doesNotMatch(await shell('npm test -- --list'), /installing the/);
    assert.deepEqual(inodes(), inodesBefore);
    await shell('npm ls --all');

    using client = await RawRespClient.connect(port);
    assert.equal(await sendCommandLine(client, 'SET greeting hello'), 'OK');
    assert.match(await shell(`npm run -s torc -- get greeting --port ${port + 1}`), /^hello\n?$/);
  });
});

function packagesIn(lockFile: string): MockPackage[] {
  const { packages } = JSON.parse(readFileSync(join(root, lockFile), 'utf8')) as { packages: Record<string, object> };
  return Object.entries(packages)
    .filter(([, entry]) => 'integrity' in entry)
    .map(([path, entry]) => ({ name: path.split('node_modules/').at(-1), ...entry }) as MockPackage);
}

async function cachedTarball(cache: string, { name, version, integrity }: MockPackage): Promise<Buffer> {
  const hash = Buffer.from(integrity.slice('sha512-'.length), 'base64').toString('hex');
  const path = join(cache, '_cacache/content-v2/sha512', hash.slice(0, 2), hash.slice(2, 4), hash.slice(4));
  if (!existsSync(path)) await runOutsideCheckout(root, 'npm', 'cache', 'add', `${name}@${version}`);
  return readFileSync(path);
}
