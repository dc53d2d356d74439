/** Deletes obsolete files, ignoring disk errors. Any that remain are deleted on the next startup. */
import { DiskError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

export function removeIfPossible(disk: Disk, paths: readonly string[]): void {
  for (const path of paths) fallbackOn([DiskError], undefined, () => disk.remove(path));
}
