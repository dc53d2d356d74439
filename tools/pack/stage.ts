/** Builds the published tarball: the assembled code, a cleaned package.json, the README and the licence. */
import { execFileSync } from 'node:child_process';
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { root } from '../root.ts';
import { assemble, readManifest } from './assemble.ts';
import { packedManifest } from './manifest.ts';

/**
 * Builds, stages the package in `folder` (emptied first) and packs it. Returns the path of the tarball, next to
 * `folder`.
 */
export function pack(folder: string): string {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  assemble(join(folder, 'dist'));
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(packedManifest(readManifest('.')), null, 2)}\n`);
  for (const document of ['README.md', 'LICENSE']) cpSync(join(root, document), join(folder, document));
  const destination = dirname(folder);
  const output = execFileSync('npm', ['pack', '--json', '--ignore-scripts', '--pack-destination', destination], {
    cwd: folder,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const name = /"filename": "([^"]+)"/.exec(output)?.[1];
  if (name === undefined) throw new Error(`npm pack printed no file name; its output was:\n${output}`);
  return join(destination, name);
}
