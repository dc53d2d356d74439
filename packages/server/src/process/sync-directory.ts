/** Makes the entries of a directory durable. Both functions throw errors of the system. */
import { closeSync, constants, fsync, fsyncSync, openSync } from 'node:fs';
import { codeOf } from './error-code.ts';
import { keepSpareFiles, withSpareFiles } from './spare-files.ts';

export function syncDirectory(absolute: string): void {
  const descriptor = withSpareFiles(() => openSync(absolute, constants.O_RDONLY | constants.O_DIRECTORY));
  try {
    fsyncSync(descriptor);
  } catch (error: unknown) {
    if (!hasNoDirectorySync(error)) throw error;
  } finally {
    closeSync(descriptor);
    keepSpareFiles();
  }
}

/** Folders that a virtual machine shares with its host, and their like: their names are the host's affair, and there is nothing to sync. */
function hasNoDirectorySync(error: unknown): boolean {
  return codeOf(error) === 'EINVAL' || codeOf(error) === 'ENOTSUP';
}

/** Only the sync goes to the pool: opening a directory waits for nothing. */
export async function syncDirectoryOnPool(absolute: string): Promise<void> {
  const descriptor = withSpareFiles(() => openSync(absolute, constants.O_RDONLY | constants.O_DIRECTORY));
  try {
    await new Promise<void>((resolve, reject) => {
      fsync(descriptor, (error) => (error === null || hasNoDirectorySync(error) ? resolve() : reject(error)));
    });
  } finally {
    closeSync(descriptor);
    keepSpareFiles();
  }
}
