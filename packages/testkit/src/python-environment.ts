/**
 * Provides Python with one package from PyPI. It is installed once into a virtual environment, so the system's packages
 * are not touched.
 */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { DEPENDENCY_CACHE, installDependencyOnce } from './install-once.ts';

const LIMIT_MS = 240_000;

/** The interpreter's path, or the reason why it is unavailable, for a test's `skip` option. */
export type PythonEnvironment = { readonly python: string } | { readonly missing: string };

/** `name` is the name of the project, and `distribution` its name on PyPI. */
export function pythonEnvironment(name: string, version: string, distribution: string = name): PythonEnvironment {
  const folder = join(DEPENDENCY_CACHE, `${name}-${version}`);
  const python = join(folder, 'bin', 'python');
  const missing = installDependencyOnce(folder, version, () => {
    const venv = run('python3', ['-m', 'venv', folder]);
    if (venv !== undefined) return `python3 cannot create a virtual environment (Debian: python3-venv): ${venv}`;
    const wanted = `${distribution}==${version}`;
    const pip = run(python, ['-m', 'pip', 'install', '--quiet', '--disable-pip-version-check', wanted]);
    return pip !== undefined && `${name} ${version} cannot be installed from PyPI: ${pip}`;
  });
  return missing === false ? { python } : { missing };
}

/** Runs a program. On failure, returns the last line of its error output. */
function run(file: string, args: readonly string[]): string | undefined {
  const { status, error, stderr } = spawnSync(file, args, { encoding: 'utf8', timeout: LIMIT_MS });
  if (status === 0) return undefined;
  return error?.message ?? stderr.trim().split('\n').at(-1) ?? `exit code ${status}`;
}
