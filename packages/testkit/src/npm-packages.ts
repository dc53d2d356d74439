/** Installs npm packages that only a few tests or benchmarks need, on first use, so that `npm ci` does without them. */
import { spawnSync } from 'node:child_process';
import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { dependencyFolder, installDependencyOnce } from './install-once.ts';

const TIMEOUT_MS = 600_000;

export const PINNED_VERSIONS = {
  'better-sqlite3': '13.2.0',
  bullmq: '6.9.0',
  'classic-level': '3.0.0',
  lmdb: '3.5.6',
} as const;

type PackageName = keyof typeof PINNED_VERSIONS;

const PEER_DEPENDENCIES: Partial<Record<PackageName, readonly string[]>> = { bullmq: ['ioredis@6.2.0'] };

/** Returns the reason why the package cannot be installed, or false. Suitable for a test's `skip` option. */
export function installPackage(name: PackageName): string | false {
  const folder = dependencyFolder(name, PINNED_VERSIONS[name]);
  const packages = [`${name}@${PINNED_VERSIONS[name]}`, ...(PEER_DEPENDENCIES[name] ?? [])];
  return installDependencyOnce(folder, packages.join(), () => {
    mkdirSync(folder);
    // The native packages include their binaries, so no install script has to run.
    const args = ['install', '--prefix', '.', '--ignore-scripts', '--no-audit', '--no-fund', ...packages];
    const { status, error, stderr } = spawnSync('npm', args, { cwd: folder, encoding: 'utf8', timeout: TIMEOUT_MS });
    return status !== 0 && `${name} needs npm and its registry: ${error?.message ?? stderr.slice(-500)}`;
  });
}

/** Returns the package's exports. Throws if it cannot be installed. */
export function requirePackage(name: PackageName): unknown {
  const failure = installPackage(name);
  if (failure !== false) throw new Error(failure);
  return createRequire(join(dependencyFolder(name, PINNED_VERSIONS[name]), 'package.json'))(name);
}
