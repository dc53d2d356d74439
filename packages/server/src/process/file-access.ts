/** The mode and the owner of files that hold secrets, and of files that replace others. */
import { chmodSync, fchmodSync, fchownSync, fstatSync, type Stats, statSync } from 'node:fs';
import { codeOf } from './error-code.ts';

/** The owner reads and writes; nobody else has access. */
export const PRIVATE_MODE = 0o600;

const PERMISSIONS = 0o777;
const GROUP = 0o070;
const OTHERS = 0o007;
const UNCHANGED = -1;

/** The errors of a process that may not make the change, and of a file system without owners or modes. */
const NOT_ALLOWED: readonly string[] = ['EPERM', 'EACCES', 'EINVAL', 'ENOTSUP', 'ENOSYS', 'EROFS'];

/**
 * Gives a new file the owner, group and mode of the one that it will replace, as far as this process may. If the group
 * cannot be kept, its rights are not handed to another group.
 */
export function copyAccess({ mode, uid, gid }: Stats, descriptor: number): void {
  if (!isAllowed(() => fchownSync(descriptor, uid, gid))) isAllowed(() => fchownSync(descriptor, UNCHANGED, gid));
  const kept = fstatSync(descriptor).gid === gid ? PERMISSIONS : PERMISSIONS & ~GROUP;
  isAllowed(() => fchmodSync(descriptor, mode & kept));
}

/** Makes a file private if every user of the machine has access to it. A missing file is no error. */
export function closeToOthers(path: string): void {
  const mode = statSync(path, { throwIfNoEntry: false })?.mode ?? 0;
  if ((mode & OTHERS) !== 0) isAllowed(() => chmodSync(path, PRIVATE_MODE));
}

function isAllowed(change: () => void): boolean {
  try {
    change();
    return true;
  } catch (error) {
    if (!NOT_ALLOWED.includes(codeOf(error))) throw error;
    return false;
  }
}
