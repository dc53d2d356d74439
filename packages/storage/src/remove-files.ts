/** Removal of files that nothing names any more. A file that cannot be removed now is left to the next start. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

export function removeIfPossible(disk: Disk, paths: readonly string[]): void {
  for (const path of paths) {
    try {
      disk.remove(path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }
}
