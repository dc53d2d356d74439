/** Sets the mode and owner of files and directories that hold data or secrets, or that replace other files. */
import { chmodSync, fchmodSync, fchownSync, fstatSync, readdirSync, type Stats, statSync } from 'node:fs';
import { fallbackOnCodes } from './error-code.ts';

/** Read and write access for the owner only. */
export const OWNER_ONLY_FILE_MODE = 0o600;
export const OWNER_ONLY_DIRECTORY_MODE = 0o700;

const PERMISSIONS = 0o777;
const GROUP = 0o070;
const OTHERS = 0o007;
const STICKY = 0o1000;
const UNCHANGED = -1;

/** Errors that mean missing privileges, or a file system without owners or modes. */
const NOT_ALLOWED: readonly string[] = ['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS', 'EROFS'];

/**
 * Gives a new file the owner, group and mode of the file that it will replace, as far as permitted. If the group cannot
 * be kept, the group permissions are dropped.
 */
export function copyOwnerAndMode({ mode, uid, gid }: Stats, descriptor: number): void {
  if (!isAllowed(() => fchownSync(descriptor, uid, gid))) isAllowed(() => fchownSync(descriptor, UNCHANGED, gid));
  const kept = fstatSync(descriptor).gid === gid ? PERMISSIONS : PERMISSIONS & ~GROUP;
  isAllowed(() => fchmodSync(descriptor, mode & kept));
}

/** Restricts a file to its owner if its mode grants any permission to "others". A missing file is not an error. */
export function restrictToOwner(path: string): void {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  if ((mode & OTHERS) !== 0) isAllowed(() => chmodSync(path, OWNER_ONLY_FILE_MODE));
}

/**
 * Restricts a directory that `mkdir` or a new volume has left empty and open to "others". A directory with contents, or
 * one that is meant to be shared like /tmp, may have other users, and keeps its mode.
 */
export function restrictEmptyDirectoryToOwner(path: string): void {
  const { mode } = statSync(path);
  if ((mode & OTHERS) === 0 || (mode & STICKY) !== 0) return;
  if (readdirSync(path).every((name) => name === 'lost+found'))
    isAllowed(() => chmodSync(path, OWNER_ONLY_DIRECTORY_MODE));
}

function isAllowed(change: () => void): boolean {
  return fallbackOnCodes(NOT_ALLOWED, false, () => {
    change();
    return true;
  });
}
