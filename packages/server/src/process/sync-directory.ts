/** Makes the entries of a directory durable. Both functions throw system errors. */
import { closeSync, constants, fsync, fsyncSync, openSync } from 'node:fs';
import { errorCodeOf } from './error-code.ts';
import { refillSpareDescriptors, retryOpenWithSpareDescriptors } from './spare-descriptors.ts';

export function syncDirectory(absolute: string): void {
  const descriptor = retryOpenWithSpareDescriptors(() =>
    openSync(absolute, constants.O_RDONLY | constants.O_DIRECTORY),
  );
  try {
    fsyncSync(descriptor);
  } catch (error: unknown) {
    if (!hasNoDirectorySync(error)) throw error;
  } finally {
    closeSync(descriptor);
    refillSpareDescriptors();
  }
}

/** Some file systems, such as folders shared with a virtual machine's host, do not support syncing a directory. */
function hasNoDirectorySync(error: unknown): boolean {
  return errorCodeOf(error) === 'EINVAL' || errorCodeOf(error) === 'ENOTSUP';
}

/** Syncs a directory on the thread pool. The directory is opened synchronously, because opening does not block. */
export async function syncDirectoryAsync(absolute: string): Promise<void> {
  const descriptor = retryOpenWithSpareDescriptors(() =>
    openSync(absolute, constants.O_RDONLY | constants.O_DIRECTORY),
  );
  try {
    await new Promise<void>((resolve, reject) => {
      fsync(descriptor, (error) => (error === null || hasNoDirectorySync(error) ? resolve() : reject(error)));
    });
  } finally {
    closeSync(descriptor);
    refillSpareDescriptors();
  }
}
