/**
 * Bundles the CLI for the long tests, which start it hundreds of times. A node that runs from source spends
 * most of its start on finding and loading 1,200 modules, even with a compile cache.
 *
 * The short tests run the sources, and the tests of the package run `dist`, so neither depends on this bundle.
 */
import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { root } from '../root.ts';
import type { StepResult } from './step.ts';

const FOLDER = join(root, 'build/bundle');

export const BUNDLED_MAIN: string = join(FOLDER, 'main.js');

/** The CLI, and the modules that worker threads load by `siblingModuleUrl`. All output files share one folder. */
const ENTRY_POINTS = [
  'packages/cli/src/main.ts',
  'packages/server/src/engine-jobs.ts',
  'packages/server/src/ports/executor-worker-entry.ts',
  'packages/server/src/scripts/script-thread-entry.ts',
];

/** Leaves out npm packages, and the module that builds the live page from the files beside it. */
const externals: Plugin = {
  name: 'externals',
  setup(bundler) {
    bundler.onResolve({ filter: /^[^./]/ }, ({ path }) => {
      const isBundled = path.startsWith('@torc/') && path !== '@torc/dashboard/assets';
      return isBundled ? undefined : { path, external: true };
    });
  },
};

export async function bundleCli(): Promise<StepResult> {
  await rm(FOLDER, { recursive: true, force: true });
  await build({
    entryPoints: ENTRY_POINTS.map((file) => join(root, file)),
    entryNames: '[name]',
    absWorkingDir: root,
    outdir: FOLDER,
    bundle: true,
    splitting: true,
    format: 'esm',
    platform: 'node',
    conditions: ['torc-src'],
    plugins: [externals],
    logLevel: 'silent',
  });
  return { ok: true, output: '' };
}
