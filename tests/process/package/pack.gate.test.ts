/**
 * Tests the contents of the tarball, and installs it with npm outside the checkout. The server must start, the README's
 * first program must run, and the types must compile in a new project.
 */
import assert from 'node:assert/strict';
import { isAscii } from 'node:buffer';
import { readdirSync, readFileSync } from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { pack } from '../../../tools/pack/stage.ts';
import { binFolder } from '../../../tools/root.ts';
import { versionOf } from '../../../tools/smoke/serve.ts';
import { runOutsideCheckout } from '../../support/external-tools.ts';
import { assertServerAndProgramRun, assertTypesCompile, createProject, version } from './installed-package.ts';

describe('the tarball', { timeout: 900_000 }, () => {
  let folder = '';
  let tarball = '';

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-pack-'));
    tarball = pack(join(folder, 'torc'));
  });

  after(() => rm(folder, { recursive: true, force: true }));

  it('contains the built files, and neither sources nor tests', async () => {
    const paths = (await runOutsideCheckout(folder, 'tar', '-tzf', tarball)).trim().split('\n');
    for (const wanted of ['package.json', 'README.md', 'LICENSE', 'dist/torc/main.js', 'dist/torc/client.d.ts']) {
      assert.ok(paths.includes(`package/${wanted}`), `${wanted} is not in the tarball`);
    }
    const allowed = /^package\/(package\.json|README\.md|LICENSE|dist\/.+\.(c?js|js\.map|d\.c?ts))$/;
    assert.deepEqual(
      paths.filter((path) => !allowed.test(path)),
      [],
    );
  });

  it('does not load the replication code or the server when the library is imported', async () => {
    const directory = await createProject(folder, 'unpacked');
    await runOutsideCheckout(directory, 'tar', '-xzf', tarball);
    const read = (name: string): string => readFileSync(join(directory, 'package/dist/torc', name), 'utf8');
    const chunks = new Set(['library.js']);
    for (const name of chunks) {
      for (const [, imported = ''] of read(name).matchAll(/(?:from|^import) "\.\/(.+)";$/gm)) chunks.add(imported);
    }
    const code = [...chunks].map(read).join('');
    const classes = ['TorcNode', 'Peers', 'ReplicationHost', 'Router', 'ReplicaMover', 'RingApi', 'RespServer'];
    const loaded = classes.filter((name) => code.includes(` ${name} = class`));
    assert.deepEqual(loaded, ['TorcNode']);
  });

  it('has only ASCII in the chunks of a server, so that V8 stores one byte per character', async () => {
    const directory = await createProject(folder, 'ascii');
    await runOutsideCheckout(directory, 'tar', '-xzf', tarball);
    const dist = join(directory, 'package/dist/torc');
    const chunks = readdirSync(dist).filter((name) => /^(chunk|start)-.*\.js$/.test(name));
    assert.ok(chunks.length > 0);
    for (const name of chunks) assert.ok(isAscii(readFileSync(join(dist, name))), name);
  });

  it('contains the licence of the bundled AWS SDK', async () => {
    const line = `tar -xzOf '${tarball}' package/dist/torc/aws-sdk.js | sed -n '1,/^\\*\\/$/p'`;
    const header = await runOutsideCheckout(folder, 'sh', '-c', line);
    assert.match(header, /^@aws-sdk\/client-s3 \S+ \(Apache-2\.0\)$.*^\s*TERMS AND CONDITIONS FOR USE/ms);
  });

  it("installs with npm, starts a server, runs the README's program, and type-checks", async () => {
    const directory = await createProject(folder, 'npm');
    await runOutsideCheckout(directory, 'npm', 'install', '--prefer-offline', tarball);
    assert.equal(await versionOf([join(directory, 'node_modules', '.bin', 'torc')]), version);
    await assertServerAndProgramRun(directory, process.execPath);
    await assertTypesCompile(directory, process.execPath, join(binFolder, 'tsc'));
  });
});
