/** Describes how esbuild turns `browser` into the files of the page. It runs in a checkout only. */
import { readFileSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { BuildOptions, BuildResult } from 'esbuild';

/** The text of each file of the page, by file name. */
export type Assets = Readonly<Record<string, string>>;

/** The npm packages whose code is in the bundle. Their licences require that it includes their notices. */
export const BUNDLED_PACKAGES: readonly string[] = ['preact', 'uplot'];

export function bundleOptions(): BuildOptions {
  // This path is right from both `src` and `dist`.
  const folder = fileURLToPath(new URL('../src/browser', import.meta.url));
  return {
    absWorkingDir: folder,
    entryPoints: ['main.ts', 'style.css', 'index.html', 'icon.svg'],
    loader: { '.html': 'copy', '.svg': 'copy' },
    conditions: ['torc-src'],
    bundle: true,
    minify: true,
    format: 'esm',
    target: 'es2022',
    banner: { js: `/*!\n${BUNDLED_PACKAGES.map(licenceOf).join('\n')}*/`, css: `/*!\n${licenceOf('uplot')}*/` },
    outdir: 'page',
    write: false,
    logLevel: 'silent',
  };
}

export function assetsFromEsbuildResult({ outputFiles = [] }: BuildResult): Assets {
  return Object.fromEntries(outputFiles.map(({ path, text }) => [basename(path), text]));
}

function licenceOf(name: string): string {
  const licence = new URL('LICENSE', import.meta.resolve(`${name}/package.json`));
  return `This file includes ${name}:\n\n${readFileSync(licence, 'utf8').trim()}\n`;
}
