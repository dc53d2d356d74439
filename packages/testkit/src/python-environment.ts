/** Installs packages from PyPI on first use, into a virtual environment, so the system's packages are not touched. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { dependencyFolder, installDependencyOnce } from './install-once.ts';

const LIMIT_MS = 600_000;
const VERSION = readFileSync(new URL('../../../.python-version', import.meta.url), 'utf8').trim();

/** The command of the interpreter that `.python-version` names. */
export const PYTHON: string = `python${VERSION}`;

export interface PythonEnvironment {
  /** The packages' programs are in its `bin` folder. */
  readonly folder: string;
  /** The reason why the packages cannot be installed, or false. Suitable for a test's `skip` option. */
  readonly missing: string | false;
}

/** Each requirement has the form `package==version`. */
export function pythonEnvironment(name: string, requirements: readonly string[]): PythonEnvironment {
  const version = [PYTHON, ...requirements].join();
  const folder = dependencyFolder(name, version);
  const install = (): string | false =>
    failureOf(PYTHON, '-m', 'venv', folder) ||
    failureOf(join(folder, 'bin', 'pip'), 'install', '--quiet', '--no-compile', ...requirements);
  return { folder, missing: installDependencyOnce(folder, version, install) };
}

function failureOf(file: string, ...args: readonly string[]): string | false {
  const { status, error, stderr } = spawnSync(file, args, { encoding: 'utf8', timeout: LIMIT_MS });
  return status !== 0 && `needs ${PYTHON} and PyPI: ${error?.message ?? stderr.slice(-500)}`;
}
