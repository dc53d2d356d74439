/**
 * Bundles the sources into the JavaScript of the published package, because finding and loading each source module
 * would take most of a start. Code that is imported dynamically gets chunks of its own. npm packages stay outside,
 * except for the AWS SDK and those of worker threads.
 *
 * The code is not minified, so stack traces name their functions even without `--enable-source-maps`.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { packageVersion } from '@torc/cli/version';
import { assetsFromEsbuildResult, bundleOptions } from '@torc/dashboard/bundle';
import { SOURCE_MAP_LINK, WORKER_MODULES } from '@torc/server/worker-modules';
import { build, type BuildOptions, type Plugin } from 'esbuild';
import { root } from '../root.ts';
import { bundleAwsSdk } from './aws-bundle.ts';
import { topLevelVariables, withConstants, withOriginalClassNames, withoutMemberComments } from './chunk-edits.ts';

/**
 * The entry points of the CLI and the library. They share no module instances, so they are bundled separately, which
 * gives fewer chunks and a faster import at the cost of a larger package.
 */
const CLI = ['torc/src/main.ts'];
const LIBRARY = ['torc/src/library.ts', 'torc/src/client.ts'];

/** The texts of output files, by file name. */
type Files = ReadonlyMap<string, string>;

const AWS_SDK = './aws-sdk.js';
const LIVE_PAGE = './live-page.js';

const PROGRAM = join(root, 'packages/cli/src/program.ts');

/** The modules of all commands but those that load the server or a large dependency. */
const SMALL_COMMANDS = /\.\/commands\/(?!(?:start|dev|bench)\.)[\w-]+\.ts/g;

/** Writes all files into `folder`, without subfolders. */
export async function bundle(folder: string): Promise<void> {
  mkdirSync(folder, { recursive: true });
  const [page, awsSdk, workers] = await Promise.all([build(bundleOptions()), bundleAwsSdk(), bundleWorkers()]);
  const plugins = [globalProcess, externals, mergedCommands, fixedVersion, workerSources(workers)];
  const options = { splitting: true, plugins };
  const [cli, library] = await Promise.all([bundleEntries(CLI, options), bundleEntries(LIBRARY, options)]);
  for (const [name, text] of [...workers, ...cli, ...library]) {
    writeFileSync(join(folder, name), text, { mode: text.startsWith('#!') ? 0o755 : 0o644 });
  }
  const assets = JSON.stringify(assetsFromEsbuildResult(page), null, 2);
  writeFileSync(join(folder, LIVE_PAGE), `export async function loadAssets() {\n  return ${assets};\n}\n`);
  writeFileSync(join(folder, AWS_SDK), awsSdk);
}

/** Bundles each module of a worker with all its imports, because a data URL can import only Node's own modules. */
function bundleWorkers(): Promise<Files> {
  const entries = WORKER_MODULES.map((path) => `server/src/${path}.ts`);
  return bundleEntries(entries, { plugins: [globalProcess, luaparseLicence] });
}

async function bundleEntries(entries: readonly string[], options: BuildOptions): Promise<Files> {
  const { outputFiles, metafile } = await build({
    ...options,
    entryPoints: entries.map((file) => join(root, 'packages', file)),
    entryNames: '[name]',
    absWorkingDir: root,
    // Source maps name their sources relative to this folder, so it must not depend on where the package is staged.
    outdir: join(root, 'dist', 'torc'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    target: 'node26',
    conditions: ['torc-src'],
    sourcemap: true,
    sourcesContent: false,
    write: false,
    metafile: true,
  });
  const sources = Object.keys(metafile.inputs).filter((path) => path.endsWith('.ts'));
  const variables = new Set(sources.flatMap((path) => topLevelVariables(readFileSync(join(root, path), 'utf8'))));
  const edited = (code: string): string =>
    withOriginalClassNames(withConstants(withoutMemberComments(code), variables));
  return new Map(outputFiles.map(({ path, text }) => [basename(path), path.endsWith('.js') ? edited(text) : text]));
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

/** Gives a main thread its workers' code as text (`worker-modules.ts`). V8 creates the strings at the first call. */
function workerSources(workers: Files): Plugin {
  const sources = [...workers]
    .filter(([name]) => name.endsWith('.js'))
    .map(([name, code]) => [basename(name, '.js'), code.replace(SOURCE_MAP_LINK, '')] as const);
  const table = JSON.stringify(Object.fromEntries(sources));
  const contents = `export function workerSourceOf(name) { return ${table}[name]; }`;
  return {
    name: 'worker-sources',
    setup: (bundler) => bundler.onLoad({ filter: /\/worker-sources\.ts$/ }, () => ({ contents })),
  };
}

const luaparseLicence: Plugin = {
  name: 'luaparse-licence',
  setup(bundler) {
    bundler.onLoad({ filter: /\/luaparse\.js$/ }, ({ path }) => ({
      contents: `${readFileSync(path, 'utf8')}\n/*! ${readFileSync(join(dirname(path), 'LICENSE'), 'utf8')}*/`,
    }));
  },
};
