/** The free space of a disk, for reports to peers. */
import { DiskError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

/** Returns the free bytes as a safe integer, or `undefined` on a disk error, which the engine reports separately. */
export function freeDiskBytesOf(disk: Pick<Disk, 'freeBytes'>): number | undefined {
  return fallbackOn([DiskError], undefined, () =>
    Math.floor(Math.min(Math.max(disk.freeBytes(), 0), Number.MAX_SAFE_INTEGER)),
  );
}
