/** Tests the packed library with the tools and runtimes that `docs/using/library-setup.md` names. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, renameSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { build } from 'esbuild';
import { pack } from '../../../tools/pack/stage.ts';
import { root } from '../../../tools/root.ts';
import {
  COMPILERS,
  installCached,
  installExternalTools,
  OLDEST_NODE_JS as oldest,
  runOutsideCheckout,
} from '../../support/external-tools.ts';
import { createProject, version } from './installed-package.ts';

const TOOLS = {
  '@types/node': '26.6.13',
  bun: '1.5.0',
  deno: '2.9.10',
  jest: '30.5.2',
  'ts-jest': '29.4.16',
  typescript: '5.9.3',
  vite: '8.4.6',
  webpack: '5.114.6',
};

const newest = process.execPath;

/** Uses system errors, both kinds of worker thread, and all code that is loaded on demand. One store stays open. */
const EXERCISE = `
import { mkdtempSync, readdirSync } from 'node:fs';
import { cluster, open, TorcError } from 'torc';
import { connect } from 'torc/client';

async function exercise() {
  const timeoutMs = 60_000;
  const directory = mkdtempSync('data-') + '/new';
  const first = await open(directory, { memtableBytes: 1 << 20, timeoutMs });
  const hasTable = () => readdirSync(directory).some((name) => name.startsWith('table-'));
  for (let n = 0; !hasTable(); n += 1) await first.put('k' + n, Buffer.alloc(100_000));
  await first.close();
  const torc = await open(directory, { timeoutMs });
  const client = await connect((await torc.listen()).url);
  const ring = await cluster({ nodes: 3, directory: mkdtempSync('ring-'), timeoutMs });
  const results = [
    (await client.get('k0')).length,
    /torc_version:(\\S+)/.exec(await client.command(['INFO', 'server']))[1],
    await client.increment('k0').catch((error) => error instanceof TorcError && error.name),
    await open(directory + '/LOCK').catch((error) => error.code),
    await ring.store.eval('local n = 0 for i = 1, 5e6 do n = n + 1 end return n'),
    await (await open()).increment('n'),
  ];
  for (const one of [client, torc, ring]) await one.close();
  return results.join(' ');
}
`;
const RESULTS = `100000 ${version} TorcError io 5000000 1`;
const PROGRAM = `${EXERCISE}\nexercise().then(console.log);`;

const JEST_TESTS = `${EXERCISE}
test.each(['useRealTimers', 'useFakeTimers'])('%s', async (name) => {
  jest[name]();
  expect(await exercise()).toBe('${RESULTS}');
}, 120_000);

test('a key expires by the fake date', async () => {
  jest.useFakeTimers();
  const store = await open();
  await store.put('k', 'v', { expiresInMs: 60_000 });
  jest.advanceTimersByTime(120_000);
  expect(await store.get('k')).toBeUndefined();
});
`;

const TYPED = `
import { open } from 'torc';
import { type Store, TorcError } from 'torc/client';

export async function use(store?: Store): Promise<boolean> {
  store ??= await open();
  // @ts-expect-error there is no such level
  return store.get('k', { level: 'most' }).then(() => false, (error) => error instanceof TorcError);
}
`;

const TYPED_TEST = `
import { expect, test } from '@jest/globals';
import { use } from './typed';

test('typed', async () => expect(await use()).toBe(true));
`;

/** Writes a bundle of each tool into the folder in its argument, and prints any warnings. */
const BUILDS = `
import { build } from 'vite';
import webpack from 'webpack';

const [, , path] = process.argv;
const options = { ssr: 'program.mjs', outDir: path, emptyOutDir: false };
await build({ logLevel: 'error', ssr: { noExternal: true }, build: options });
const output = { path, filename: 'webpack.js' };
webpack({ mode: 'production', target: 'node', entry: './program.mjs', output }, (error, stats) => {
  process.stdout.write(String(error ?? stats.toString('errors-warnings')));
});
`;

const RELOADS = `
import { createServer } from 'vite';

const vite = await createServer({ logLevel: 'silent', server: { middlewareMode: true, ws: false, watch: null } });
for (const module of ['/recipe.ts', '/recipe.ts', '/plain.js', '/plain.js']) {
  await vite.ssrLoadModule(module).catch((error) => console.log(error.message));
  vite.moduleGraph.invalidateAll();
}
await vite.close();
`;

function asCommonJs(program: string): string {
  return program.replaceAll(/^import (.*) from (.*);$/gm, 'const $1 = require($2);');
}

describe('the packed library', { timeout: 900_000 }, () => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-tools-'));
  const project = join(folder, 'project');
  const write = (name: string, text: string): void => writeFileSync(join(project, name), text);
  const run = (file: string, ...args: readonly string[]): Promise<string> => runOutsideCheckout(project, file, ...args);
  const tool = (name: string): string => join(folder, 'node_modules', '.bin', name);

  before(async () => {
    installExternalTools();
    await createProject(folder, 'project');
    const manifest = JSON.stringify({ dependencies: TOOLS, allowScripts: { bun: true, deno: true } });
    symlinkSync(installCached('library-tools', manifest), join(folder, 'node_modules'));
    await run('npm', 'install', '--prefer-offline', pack(join(folder, 'torc')));
    write('program.mjs', PROGRAM);
    write('program.cjs', asCommonJs(PROGRAM));
    write('typed.ts', TYPED);
  });

  after(() => rmSync(folder, { recursive: true, force: true }));

  it('can be required, and is then the imported module', async () => {
    assert.equal(await run(oldest, 'program.cjs'), `${RESULTS}\n`);
    // The flag selects the CommonJS copy, which Jest uses.
    assert.equal(await run(oldest, '--no-require-module', '--print', "require('torc').Torc.name"), 'Torc\n');
    const comparison = "import('torc').then(({ Torc }) => console.log(Torc === require('torc').Torc))";
    for (const runtime of [oldest, newest, tool('bun')])
      assert.equal(await run(runtime, '--eval', comparison), 'true\n');
  });

  it('starts its threads from their files while those are unchanged, which gives them native LZ4', async () => {
    const spy = `const threads = require('node:worker_threads');
      threads.Worker = new Proxy(threads.Worker, {
        construct(Worker, [url, options]) {
          console.log(url.protocol, options.workerData.module?.slice(0, 5) ?? 'script');
          return new Worker(url, options);
        },
      });`;
    write('spy.cjs', spy);
    for (const program of ['program.cjs', 'program.mjs']) {
      assert.match(await run(oldest, '--require', './spy.cjs', program), /^(file: file:\n)+file: script\n/);
    }
  });

  it('has types for CommonJS, which are the same as those for ES modules', async () => {
    const flags = ['--noEmit', '--strict', '--target', 'es2022', '--types', 'node', '--module'];
    write('mixed.mts', "import { open } from 'torc'; import { use } from './typed.js'; await use(await open());");
    for (const compiler of COMPILERS) {
      await run(newest, compiler, ...flags, 'commonjs', 'typed.ts');
      await run(newest, compiler, ...flags, 'node16', 'mixed.mts');
    }
  });

  it('works in Jest without a configuration', async () => {
    write('plain.test.js', asCommonJs(JEST_TESTS));
    for (const node of [oldest, newest]) await run(node, tool('jest'), 'plain.test');
  });

  it("works in Jest's ESM mode, with timers that are fake before the import", async () => {
    write('esm.test.mjs', `import { jest } from '@jest/globals';${JEST_TESTS}`);
    const config = JSON.stringify({ fakeTimers: { enableGlobally: true } });
    await run(newest, '--experimental-vm-modules', tool('jest'), '--config', config, 'esm.test');
  });

  it('works with ts-jest', async () => {
    write('typed.test.ts', TYPED_TEST);
    await run(newest, tool('jest'), '--preset', 'ts-jest', 'typed.test');
  });

  it('runs on Bun', async () => assert.equal(await run(tool('bun'), 'program.mjs'), `${RESULTS}\n`));

  it('runs on Deno', async () => {
    const output = await run('env', 'DENO_NO_UPDATE_CHECK=1', tool('deno'), 'run', '-A', 'program.mjs');
    assert.equal(output, `${RESULTS}\n`);
  });

  it("survives Vite's hot reload with the manual's recipe, and names the recipe otherwise", async () => {
    const page = readFileSync(join(root, 'docs/using/library-setup.md'), 'utf8');
    write('recipe.ts', /^```ts\n(.*?)^```/ms.exec(page)?.[1] ?? '');
    write('plain.js', "import { open } from 'torc'; await open('./plain');");
    write('reloads.mjs', RELOADS);
    assert.match(await run(newest, 'reloads.mjs'), /^1\n2\n.*hot reload.*globalThis\.torc \?\?= open/);
  });

  it('is bundled by esbuild, webpack and Vite, and then runs without the package', async (t) => {
    const outdir = await createProject(folder, 'bundled');
    write('builds.mjs', BUILDS);
    assert.equal(await run(newest, 'builds.mjs', outdir), 'webpack compiled successfully');
    for (const [format, extension] of [
      ['esm', 'mjs'],
      ['cjs', 'cjs'],
    ] as const) {
      const files = { entryPoints: [join(project, `program.${extension}`)], outfile: `${outdir}/esbuild.${extension}` };
      const { warnings } = await build({ ...files, format, bundle: true, platform: 'node', minify: true });
      assert.deepEqual(warnings, []);
    }
    // webpack's bundle contains the path of the package.
    renameSync(project, `${project}-moved`);
    t.after(() => renameSync(`${project}-moved`, project));
    for (const [node, bundle] of [
      [oldest, 'esbuild.mjs'],
      [newest, 'esbuild.cjs'],
      [oldest, 'webpack.js'],
      [newest, 'program.mjs'],
    ] as const) {
      assert.equal(await runOutsideCheckout(outdir, node, bundle), `${RESULTS}\n`, bundle);
    }
  });
});
