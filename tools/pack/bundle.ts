/**
 * Bundles the sources into the JavaScript of the published package, because finding and loading each source module
 * would take most of a start. Code that is imported dynamically gets chunks of its own. npm packages stay outside,
 * except for the AWS SDK.
 *
 * The code is not minified, so stack traces name their functions even without `--enable-source-maps`.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { packageVersion } from '@torc/cli/version';
import { assetsFromEsbuildResult, bundleOptions } from '@torc/dashboard/bundle';
import { build, type Plugin } from 'esbuild';
import { root } from '../root.ts';
import { bundleAwsSdk } from './aws-bundle.ts';
import { topLevelVariables, withConstants, withOriginalClassNames, withoutMemberComments } from './chunk-edits.ts';

/**
 * The entry points of the CLI, the library and each kind of worker thread. They share no module instances, so they
 * are bundled separately, which gives fewer chunks and a faster import at the cost of a larger package. Workers find
 * their modules by `siblingModuleUrl`.
 */
const MAIN_THREADS = [['torc/src/main.ts'], ['torc/src/library.ts', 'torc/src/client.ts']];
const WORKER_THREADS = [
  ['server/src/ports/executor-worker-entry.ts', 'server/src/engine-jobs.ts'],
  ['server/src/scripts/script-thread-entry.ts'],
];

const AWS_SDK = './aws-sdk.js';
const LIVE_PAGE = './live-page.js';

const PROGRAM = join(root, 'packages/cli/src/program.ts');

/** The modules of all commands but those that load the server or a large dependency. */
const SMALL_COMMANDS = /\.\/commands\/(?!(?:start|dev|bench)\.)[\w-]+\.ts/g;

/** Writes all files into `folder`, without subfolders. */
export async function bundle(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const threads = [...MAIN_THREADS, ...WORKER_THREADS].map((entries) => bundleThread(entries, folder));
  const [page, awsSdk] = await Promise.all([build(bundleOptions()), bundleAwsSdk(), ...threads]);
  const assets = JSON.stringify(assetsFromEsbuildResult(page), null, 2);
  writeFileSync(join(folder, LIVE_PAGE), `export async function loadAssets() {\n  return ${assets};\n}\n`);
  writeFileSync(join(folder, AWS_SDK), awsSdk);
}

async function bundleThread(entries: readonly string[], folder: string): Promise<void> {
  const { outputFiles, metafile } = await build({
    entryPoints: entries.map((file) => join(root, 'packages', file)),
    entryNames: '[name]',
    absWorkingDir: root,
    // Source maps name their sources relative to this folder, so it must not depend on where the package is staged.
    outdir: join(root, 'dist', 'torc'),
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.11',
    conditions: ['torc-src'],
    sourcemap: true,
    sourcesContent: false,
    write: false,
    metafile: true,
    plugins: [globalProcess, externals, mergedCommands, fixedVersion, workerSources],
  });
  const sources = Object.keys(metafile.inputs).filter((path) => path.endsWith('.ts'));
  const variables = new Set(sources.flatMap((path) => topLevelVariables(readFileSync(join(root, path), 'utf8'))));
  for (const { path, text } of outputFiles) {
    const mode = text.startsWith('#!') ? 0o755 : 0o644;
    const isCode = path.endsWith('.js');
    const edited = isCode ? withOriginalClassNames(withConstants(withoutMemberComments(text), variables)) : text;
    writeFileSync(join(folder, basename(path)), edited, { mode });
  }
}

/**
 * An import of `node:process` runs all of its getters, which loads many modules of Node.js and opens standard input.
 */
const globalProcess: Plugin = {
  name: 'global-process',
  setup(bundler) {
    bundler.onResolve({ filter: /^node:process$/ }, () => ({ path: 'process', namespace: 'global' }));
    bundler.onLoad({ filter: /^process$/, namespace: 'global' }, () => ({ contents: 'export default process;' }));
  },
};

const externals: Plugin = {
  name: 'externals',
  setup(bundler) {
    bundler.onResolve({ filter: /\/aws-sdk\.ts$/ }, () => ({ path: AWS_SDK, external: true }));
    bundler.onResolve({ filter: /^@torc\/dashboard\/assets$/ }, () => ({ path: LIVE_PAGE, external: true }));
    bundler.onResolve({ filter: /^[^./]/ }, ({ path }) =>
      path.startsWith('@torc/') ? undefined : { path, external: true },
    );
  },
};

/** Loads the small commands together. With an entry point for each, their shared code is cut into over 100 chunks. */
const mergedCommands: Plugin = {
  name: 'merged-commands',
  setup(bundler) {
    const modules = new Set(readFileSync(PROGRAM, 'utf8').match(SMALL_COMMANDS));
    bundler.onResolve({ filter: /^\.\/commands\// }, ({ importer, path }) =>
      importer === PROGRAM && modules.has(path) ? { path: 'commands', namespace: 'merged' } : undefined,
    );
    bundler.onLoad({ filter: /^commands$/, namespace: 'merged' }, () => ({
      contents: [...modules].map((path) => `export * from '${path}';`).join('\n'),
      resolveDir: dirname(PROGRAM),
    }));
  },
};

/** In an application's bundle, the nearest package.json is that of the application, or there is none. */
const fixedVersion: Plugin = {
  name: 'fixed-version',
  setup(bundler) {
    bundler.onLoad({ filter: /\/cli\/src\/version\.ts$/ }, () => ({
      contents: `export function packageVersion() { return ${JSON.stringify(packageVersion())}; }`,
    }));
  },
};

/** Gives the library its workers' code as text, for applications that bundle it (`worker-modules.ts`). */
const workerSources: Plugin = {
  name: 'worker-sources',
  setup(bundler) {
    bundler.onLoad({ filter: /\/worker-sources\.ts$/ }, async () => ({
      contents: `export const WORKER_SOURCES = ${JSON.stringify(await selfContainedWorkers())};`,
    }));
  },
};

/** Bundles each module of a worker with all its imports, because a data URL can import only Node's own modules. */
async function selfContainedWorkers(): Promise<Readonly<Record<string, string>>> {
  const { outputFiles } = await build({
    entryPoints: WORKER_THREADS.flat().map((file) => join(root, 'packages', file)),
    entryNames: '[name]',
    outdir: root,
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node20.11',
    conditions: ['torc-src'],
    minifyWhitespace: true,
    write: false,
    plugins: [globalProcess],
  });
  const licence = `/*! luaparse: ${readFileSync(join(root, 'node_modules/luaparse/LICENSE'), 'utf8')}*/\n`;
  const withLicence = (code: string): string => (code.includes('luaparse') ? licence + code : code);
  return Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path, '.js'), withLicence(text)]));
}
