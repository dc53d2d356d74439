/** Installs a test dependency into a shared folder, safely across test processes that run concurrently. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

/** The cache of installed test dependencies, shared by all checkouts. Old versions stay until the user deletes them. */
export const DEPENDENCY_CACHE: string = join(process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'torc');

const LOOK_AGAIN_MS = 100;

/** Each version has its own folder, so that one checkout does not replace what another is using. */
export function dependencyFolder(name: string, version: string): string {
  return join(DEPENDENCY_CACHE, `${name}-${createHash('sha256').update(version).digest('hex').slice(0, 12)}`);
}

/**
 * Installs `version` of a dependency into `folder`, unless it is already fully installed. To install, it removes the
 * folder and calls `install`. If another process is installing, it waits for that process first.
 *
 * Returns `false` on success, and otherwise the reason for the failure, so that the result can be used as a test's
 * `skip` option. `install` must report its result in the same way.
 */
export function installDependencyOnce(folder: string, version: string, install: () => string | false): string | false {
  // This marker file holds the installed version, and is written only after the installation succeeds. If it is missing
  // or holds another version, the installation is redone.
  const complete = join(folder, 'complete');
  const isComplete = (): boolean => existsSync(complete) && readFileSync(complete, 'utf8') === version;
  if (isComplete()) return false;
  mkdirSync(dirname(folder), { recursive: true });
  const held = lock(folder);
  try {
    if (isComplete()) return false;
    rmSync(folder, { recursive: true, force: true });
    const failure = install();
    if (failure === false) writeFileSync(complete, version);
    return failure;
  } finally {
    rmSync(held);
  }
}

/**
 * Takes a lock that is shared between processes. The lock is a symlink named `<folder>.lock-N`, whose target is the
 * holder's pid. If the holder has died, waiters move on to lock N + 1 instead of removing the stale one. Removing it
 * would be unsafe, because two waiters could both remove it and both proceed.
 */
function lock(folder: string): string {
  for (let deaths = 0; ;) {
    const path = `${folder}.lock-${deaths}`;
    if (!failsWith('EEXIST', () => symlinkSync(String(process.pid), path))) return path;
    const holder = holderOf(path);
    if (holder === undefined) continue;
    // Treat the lock as stale only if its holder has exited and the lock still names that process. The lock is read
    // again because the holder may have released it just before exiting.
    if (failsWith('ESRCH', () => process.kill(holder, 0)) && holderOf(path) === holder) deaths += 1;
    else Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, LOOK_AGAIN_MS);
  }
}

function holderOf(path: string): number | undefined {
  let holder: number | undefined;
  failsWith('ENOENT', () => {
    holder = Number(readlinkSync(path));
  });
  return holder;
}

function failsWith(code: string, call: () => unknown): boolean {
  try {
    call();
    return false;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== code) throw error;
    return true;
  }
}
