/**
 * Installs an earlier Torc release from git history, with the dependencies in that release's lock file. It is installed
 * in the user's cache directory, outside this checkout, so that this checkout's tools do not pick up its source files.
 */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { DEPENDENCY_CACHE, installDependencyOnce } from '../install-once.ts';
import { REPOSITORY_ROOT } from './launch.ts';

const TIMEOUT_MS = 300_000;

export interface EarlierTorcRelease {
  readonly checkout: string;
  /** The reason why the release is unavailable, or false if it is installed. Pass it as a test's `skip` option. */
  readonly missing: string | false;
}

export function installEarlierRelease(commit: string): EarlierTorcRelease {
  const checkout = join(DEPENDENCY_CACHE, 'releases', commit);
  const missing = installDependencyOnce(checkout, commit, () => {
    mkdirSync(checkout);
    const archive = join(checkout, 'sources.tar');
    return (
      failureOf(REPOSITORY_ROOT, 'git', 'archive', '--output', archive, commit) ||
      failureOf(checkout, 'tar', '-xf', archive) ||
      failureOf(checkout, 'npm', 'ci', '--omit=dev', '--ignore-scripts', '--no-audit', '--loglevel=error')
    );
  });
  return {
    checkout,
    missing: missing && `release ${commit} needs git's full history and the npm registry: ${missing}`,
  };
}

function failureOf(cwd: string, file: string, ...args: readonly string[]): string | false {
  const { status, error, stderr } = spawnSync(file, args, { cwd, encoding: 'utf8', timeout: TIMEOUT_MS });
  return status !== 0 && `${file} failed: ${error?.message ?? stderr.trim()}`;
}
