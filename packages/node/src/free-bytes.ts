/** The free space of a disk, for reports to peers. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

/** Returns the free bytes as a safe integer, or `undefined` on a disk error, which the engine reports separately. */
export function freeDiskBytesOf(disk: Pick<Disk, 'freeBytes'>): number | undefined {
  try {
    return Math.floor(Math.min(Math.max(disk.freeBytes(), 0), Number.MAX_SAFE_INTEGER));
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return undefined;
  }
}
