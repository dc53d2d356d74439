/**
 * A short-lived mutex between processes, held while changing a data directory's `LOCK` file. A process holds the mutex
 * by creating the directory `LOCK.takeover`, which contains a file that names the process.
 *
 * 1. The mutex directory is prepared under a temporary name and then renamed, so it appears atomically with its
 *    content. The rename fails if another process holds the mutex. Hard links are not used, because shared folders and
 *    exFAT lack them.
 * 2. To remove the mutex of a dead process, the mutex directory is first renamed and then checked again. If it names a
 *    different process by then, the rename is undone.
 * 3. Earlier releases used a regular file of the same name as the mutex. Such a file also counts as a held mutex, and
 *    is removed when stale.
 *
 * Caveat: process A may be paused for longer than the heartbeat timeout while it holds the mutex, and process B may
 * acquire `LOCK` during the pause. When A resumes, it can overwrite B's `LOCK`. B detects this within a second and
 * stops.
 */
import { mkdirSync, readFileSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { errorCodeOf, fallbackOnCodes } from '../process/error-code.ts';
import { type LockHolder, lockFileText, LOCK_FILE_NAME, parseLockFile } from './lock-holder.ts';
import { retryOpenWithSpareDescriptors } from '../process/spare-descriptors.ts';

const MUTEX_NAME = `${LOCK_FILE_NAME}.takeover`;
const OWNER_NAME = 'owner';

/** Returns `false` without running `work` if another process holds the mutex. */
export function withTakeoverMutex(directory: string, holder: LockHolder, work: () => void): boolean {
  const mutex = join(directory, MUTEX_NAME);
  if (!enter(directory, mutex, holder)) return false;
  try {
    removeLeftovers(directory);
    work();
  } finally {
    removeMutex(directory, lockFileText(holder), holder.nonce);
  }
  return true;
}

/** Returns the text of the owner file, or `undefined` if no process holds the mutex. */
export function readMutexOwner(directory: string): string | undefined {
  const mutex = join(directory, MUTEX_NAME);
  const text = readTextIfExists(join(mutex, OWNER_NAME));
  // In earlier releases the mutex is a regular file instead of a directory, so fall back to reading that file.
  return text ?? readTextIfExists(mutex);
}

/**
 * Releases the mutex that protects the `LOCK` file, by removing the directory that represents it. The directory is
 * removed only if the owner file in it still contains `text`. It is first renamed atomically, so that no process sees
 * it partly removed.
 */
export function removeMutex(directory: string, text: string, nonce: string): void {
  const mutex = join(directory, MUTEX_NAME);
  const aside = `${mutex}.${nonce}`;
  if (!tryRename(mutex, aside)) return;
  const moved = readTextIfExists(join(aside, OWNER_NAME)) ?? readTextIfExists(aside);
  if (moved === text || !tryRename(aside, mutex)) remove(aside);
}

/** Returns `undefined` if the file does not exist. */
export function readTextIfExists(path: string): string | undefined {
  return fallbackOnCodes(['ENOENT', 'ENOTDIR', 'EISDIR', 'ESTALE'], undefined, () =>
    retryOpenWithSpareDescriptors(() => readFileSync(path, 'utf8')),
  );
}

function enter(directory: string, mutex: string, holder: LockHolder): boolean {
  const own = join(directory, `${LOCK_FILE_NAME}.${holder.pid}.${holder.nonce}`);
  try {
    mkdirSync(own);
    writeFileSync(join(own, OWNER_NAME), lockFileText(holder));
    // On a network file system, a rename can succeed and still return an error. So after a failure, check whether the
    // mutex's owner file names this process.
    return tryRename(own, mutex) || parseLockFile(readMutexOwner(directory) ?? '')?.nonce === holder.nonce;
  } catch (error: unknown) {
    // Another process holds the mutex, and has removed this process's temporary directory while cleaning up.
    if (errorCodeOf(error) === 'ENOENT') return false;
    throw error;
  } finally {
    remove(own);
  }
}

/** Renames `from` to `to`. Returns `false` if `to` already exists or `from` is missing. */
function tryRename(from: string, to: string): boolean {
  try {
    renameSync(from, to);
    return true;
  } catch (error: unknown) {
    if (['ENOTEMPTY', 'EEXIST', 'ENOTDIR', 'EISDIR', 'ENOENT'].includes(errorCodeOf(error))) return false;
    // Some file systems report a rename onto an existing directory with one of these error codes.
    if (
      ['EPERM', 'EACCES', 'EBUSY'].includes(errorCodeOf(error)) &&
      readTextIfExists(join(to, OWNER_NAME)) !== undefined
    )
      return false;
    throw error;
  }
}

/**
 * Removes the temporary lock directories that other processes left behind when they were killed or ran out of disk
 * space.
 */
function removeLeftovers(directory: string): void {
  for (const name of readdirSync(directory)) {
    if (name.startsWith(`${LOCK_FILE_NAME}.`) && name !== MUTEX_NAME) remove(join(directory, name));
  }
}

function remove(path: string): void {
  rmSync(path, { recursive: true, force: true });
}
