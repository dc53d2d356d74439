/**
 * Finds the Node executable that is installed on the system, as opposed to the version that the repository pins. The
 * smoke test uses it because operators choose their own Node version, so the build must also run on the oldest
 * supported one.
 */
import { execFileSync } from 'node:child_process';
import { accessSync, constants } from 'node:fs';
import { delimiter, join, sep } from 'node:path';

export interface SystemNodeJs {
  readonly path: string;
  readonly version: string;
}

const oldestMajor = 26;

/**
 * The first `node` on PATH outside every `node_modules/.bin`, or undefined. Throws when it is older than we support.
 */
export function findSystemNodeJs(path: string = process.env['PATH'] ?? ''): SystemNodeJs | undefined {
  const folders = path.split(delimiter).filter((folder) => folder !== '' && !folder.endsWith(`node_modules${sep}.bin`));
  const found = folders.map((folder) => join(folder, 'node')).find((file) => isExecutable(file));
  if (found === undefined) return undefined;
  const version = execFileSync(found, ['--version'], { encoding: 'utf8' }).trim();
  const major = Number(/^v(\d+)\./.exec(version)?.[1]);
  if (!(major >= oldestMajor))
    throw new Error(`${found} is ${version}: put Node ${oldestMajor} or newer first on PATH`);
  return { path: found, version };
}

function isExecutable(file: string): boolean {
  try {
    accessSync(file, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}
