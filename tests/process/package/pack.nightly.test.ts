/**
 * Tests the `torc` package outside the checkout, with the installation methods, Node.js versions and compilers
 * that `pack.gate.test.ts` leaves out.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { isolateAws } from '@torc/testkit/aws-environment';
import { MockS3 } from '@torc/testkit/mock-s3';
import { pack } from '../../../tools/pack/stage.ts';
import { root } from '../../../tools/root.ts';
import { smokeTestServer, versionOf } from '../../../tools/smoke/serve.ts';
import { filesUnder } from '../../../tools/source/files.ts';
import {
  COMPILERS,
  installExternalTools,
  NPM_12,
  OLDEST_NODE_JS as oldest,
  runOutsideCheckout,
  PNPM,
  UNSUPPORTED_NODE_JS,
  YARN,
} from '../../support/external-tools.ts';
import { TYPE_PROGRAM, VALIDATORS } from '../library/typed/type-program.ts';
import { assertServerAndProgramRun, assertTypesCompile, createProject, version } from './installed-package.ts';

const newest = process.execPath;
const [olderCompiler = ''] = COMPILERS;

/** A program that exercises more of the library's API, using only the built package. */
const MORE = `
import { cluster, TorcError } from 'torc';
import { connect, TorcError as ClientError } from 'torc/client';

const ring = await cluster({ nodes: 3 });
await ring.node(1).store.put('k', 'v');
await ring.node(2).kill();
console.log('cluster', String(await ring.node(3).store.get('k')));
await ring.close();

if (TorcError !== ClientError) throw new Error('two kinds of TorcError');
await connect({ nodes: ['127.0.0.1:1'] }).catch((error) => console.log('client', error.code));
`;

/** Prints the name of a class and a stack trace, which the bundler must keep readable. */
const TRACE = `
import { cluster, Torc } from 'torc';

console.log(Torc.name);
try {
  await cluster({ nodes: 1000 });
} catch (error) {
  console.log(error.stack);
}
`;

/** A program that leaves closing to `await using`, which the compiler rewrites for a target that lacks it. */
const DISPOSING = `
import { cluster, open, type Store } from 'torc';

const stores: Store[] = [];
{
  await using torc = await open('./disposed');
  await using ring = await cluster({ nodes: 1 });
  stores.push(torc, ring.store);
  {
    await using first = await torc.subscribe('a');
    using second = await torc.subscribe('a');
  }
  console.log(await torc.publish('a', 'unheard'));
}
for (const store of stores) await store.get('k').catch((error) => console.log(error.code));
`;

describe('the npm package', { timeout: 900_000 }, () => {
  let folder = '';
  let tarball = '';

  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-pack-'));
    tarball = pack(join(folder, 'torc'));
    installExternalTools();
  });

  after(() => rm(folder, { recursive: true, force: true }));

  /** Asserts that the bundled AWS SDK assumes a role, on the oldest and the newest Node.js and without a warning. */
  async function listsBackupsWithRole(directory: string): Promise<void> {
    using s3 = new MockS3();
    await writeFile(join(directory, 'token'), 'jwt');
    isolateAws(await s3.listen(), { AWS_ROLE_ARN: 'role', AWS_WEB_IDENTITY_TOKEN_FILE: 'token' });
    for (const node of [oldest, newest]) {
      const line = `'${node}' node_modules/torc/dist/torc/main.js backup list s3://bucket 2>&1`;
      assert.equal(await runOutsideCheckout(directory, 'sh', '-c', line), 'there is no backup in s3://bucket\n');
    }
    assert.equal(s3.requests.at(-1)?.headers['x-amz-security-token'], 'token-2');
  }

  it('installs with npm, runs on the oldest Node.js, and compiles with TypeScript 5', async () => {
    const directory = await createProject(folder, 'npm');
    await runOutsideCheckout(directory, 'npm', 'install', '--prefer-offline', tarball);
    await assertServerAndProgramRun(directory, oldest);
    await writeFile(join(directory, 'more.mjs'), MORE);
    assert.equal(await runOutsideCheckout(directory, oldest, 'more.mjs'), 'cluster v\nclient unavailable\n');
    await listsBackupsWithRole(directory);
    await writeFile(join(directory, 'trace.mjs'), TRACE);
    const trace = await runOutsideCheckout(directory, oldest, '--enable-source-maps', 'trace.mjs');
    assert.match(trace, /^Torc\n.* at .*packages\/torc\/src\/cluster\/[\w-]+\.ts:\d+/s);

    await assertTypesCompile(directory, newest, olderCompiler);

    await writeFile(join(directory, 'dispose.mts'), DISPOSING);
    const flags = ['--strict', '--target', 'es2022', '--lib', 'es2022,dom', '--module', 'nodenext'];
    await runOutsideCheckout(directory, newest, olderCompiler, ...flags, 'dispose.mts');
    for (const node of [oldest, newest]) {
      assert.equal(await runOutsideCheckout(directory, node, 'dispose.mjs'), '0\nclosed\nclosed\n');
    }
  });

  it("infers types from three validators, rejects wrong uses, and compiles the library page's examples", async () => {
    const directory = await createProject(folder, 'typed');
    await runOutsideCheckout(directory, 'npm', 'install', '--prefer-offline', tarball, ...VALIDATORS);
    const page = readFileSync(join(root, 'docs/using/library.md'), 'utf8');
    const examples = [...page.matchAll(/^```ts\n(.*?)^```/gms)].map(([, text = '']) => text);
    assert.ok(examples.length > 0 && !examples.some((text) => / as [A-Za-z]|!\./.test(text)), 'no example has a cast');
    for (const [at, text] of [TYPE_PROGRAM, ...examples].entries()) await writeFile(join(directory, `${at}.mts`), text);
    for (const compiler of COMPILERS) {
      await runOutsideCheckout(directory, newest, compiler, '--init');
      await runOutsideCheckout(directory, newest, compiler, '--noEmit');
      await rm(join(directory, 'tsconfig.json'));
    }
    const lines = ['zod', 'valibot', 'arktype'].map(
      (name) => `1 the stored value of the key "${name}:b" is invalid at balance\n`,
    );
    assert.equal(await runOutsideCheckout(directory, newest, '0.mts'), lines.join(''));
  });

  it('installs globally with the npm command in the manual, and refuses an unsupported Node.js', async () => {
    const prefix = join(folder, 'global');
    const page = readFileSync(join(root, 'docs/operating/install.md'), 'utf8');
    const path = /^npm install --global --prefix \S+ (\S+)/m.exec(page)?.[1]?.replace('*', version) ?? '';
    assert.match(path, /^\.\//, 'npm takes a path without ./ for a GitHub repository');
    await cp(tarball, join(folder, path));
    await runOutsideCheckout(folder, 'npm', 'install', '--global', '--prefix', prefix, '--prefer-offline', path);
    const command = join(prefix, 'bin', 'torc');
    assert.equal(await versionOf([command]), version);
    await smokeTestServer([command]);

    const refusal = await runOutsideCheckout(
      folder,
      'sh',
      '-c',
      `'${UNSUPPORTED_NODE_JS}' '${command}' --help 2>&1; echo $?`,
    );
    assert.equal(refusal, 'torc: Node.js 20.11.0 is too old: install Node.js 26 or newer\n1\n');
  });

  it('runs with npx, and installs with pnpm and Yarn 1', async () => {
    const directory = await createProject(folder, 'npx');
    await cp(tarball, join(directory, 'torc.tgz'));
    assert.equal(await runOutsideCheckout(directory, 'npx', '--yes', './torc.tgz', '--version'), `${version}\n`);
    const pnpm = await createProject(folder, 'pnpm');
    await runOutsideCheckout(pnpm, newest, PNPM, 'add', '--prefer-offline', tarball);
    await assertServerAndProgramRun(pnpm, newest);
    const yarn = await createProject(folder, 'yarn');
    await runOutsideCheckout(yarn, newest, YARN, 'add', `file:${tarball}`);
    await assertServerAndProgramRun(yarn, newest);
  });

  it('installs from a Git URL with npm 12 and the setting in the manual', async () => {
    const repository = join(folder, 'repository');
    // Skip `.git`: in a linked work tree, it is a file that points to the real repository.
    for (const path of filesUnder('', '').filter((name) => name !== '.git')) {
      await mkdir(dirname(join(repository, path)), { recursive: true });
      await cp(join(root, path), join(repository, path));
    }
    const git = (...args: readonly string[]): Promise<string> =>
      runOutsideCheckout(repository, 'git', '-c', 'user.name=torc', '-c', 'user.email=torc@localhost', ...args);
    await git('init', '--quiet');
    await git('add', '--all');
    await git('commit', '--quiet', '--message', 'All of it');
    const directory = await createProject(folder, 'git');
    const page = readFileSync(join(root, 'docs/using/library-setup.md'), 'utf8');
    await writeFile(join(directory, '.npmrc'), /`(allow-git=\w+)`/.exec(page)?.[1] ?? '');
    const install = [NPM_12, 'install', '--prefer-offline', `git+file://${repository}`];
    await runOutsideCheckout(directory, newest, ...install);
    for (const node of [oldest, newest]) await assertServerAndProgramRun(directory, node);
  });
});
