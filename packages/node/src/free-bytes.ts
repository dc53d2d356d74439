/** The free space of a disk, for reports to peers. */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

/** A whole number that fits a peer message, or `undefined` if the disk fails. The engine reports such a failure. */
export function freeBytesOf(disk: Pick<Disk, 'freeBytes'>): number | undefined {
  try {
    return Math.floor(Math.min(Math.max(disk.freeBytes(), 0), Number.MAX_SAFE_INTEGER));
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return undefined;
  }
}
