/** Shared setup for the commands that examine a data directory without a running node. */
import process from 'node:process';
import { DiskError } from '@torc/base/errors';
import { findLockHolder } from '@torc/server/directory/directory-lock';
import type { LockHolder } from '@torc/server/directory/lock-holder';
import { setExitCode } from './exit.ts';
import { ReadOnlyDisk } from './read-only-disk.ts';

/**
 * The three exit codes of the commands that examine a data directory. In order, they mean that no damage was found,
 * that damage was found, and that the directory could not be examined.
 */
export const EXIT_NO_DAMAGE = 0;
export const EXIT_DAMAGED = 1;
export const EXIT_CANNOT_EXAMINE_DIRECTORY = 2;

/**
 * Wraps `work` as the action of a command that examines a data directory. If a running process has locked the
 * directory, `work` receives that process as `user`. `work` returns the exit code.
 */
export function wrapDataDirectoryCommand<Flags>(
  work: (directory: string, disk: ReadOnlyDisk, flags: Flags, user: LockHolder | undefined) => number,
): (directory: string, flags: Flags) => Promise<void> {
  return async (directory, flags) => {
    const user = await findLockHolder(directory);
    try {
      setExitCode(work(directory, new ReadOnlyDisk(directory), flags, user));
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      process.stderr.write(`torc: ${error.message}\n`);
      setExitCode(EXIT_CANNOT_EXAMINE_DIRECTORY);
    }
  };
}
