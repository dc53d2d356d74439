/** Small files that are replaced whole: written under another name, synced, renamed, and the rename synced. */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { TEMPORARY_SUFFIX } from '@torc/storage/commit-log/names';

/** `undefined`: there is none. A longer file than `mostBytes` is read no further. */
export function readSmallFile(disk: Disk, name: string, mostBytes: number): Uint8Array | undefined {
  let file: DiskFile;
  try {
    file = disk.open(name);
  } catch (error) {
    if (error instanceof DiskError && error.code === 'missing') return undefined;
    throw error;
  }
  try {
    const bytes = new Uint8Array(Math.min(file.sizeBytes(), mostBytes));
    return bytes.subarray(0, file.readNow(bytes, 0, bytes.length, 0));
  } finally {
    file.close();
  }
}

/** Durable when it returns. After a crash in the middle the old content is there, or the new one. */
export function replaceSmallFile(disk: Disk, name: string, bytes: Uint8Array): void {
  const temporary = name + TEMPORARY_SUFFIX;
  removeIfThere(disk, temporary);
  const file = disk.create(temporary);
  try {
    for (let at = 0; at < bytes.length; ) {
      const written = file.writeNow(bytes, at, bytes.length - at, at);
      if (written === 0) throw new DiskError('io', temporary, 'nothing was written');
      at += written;
    }
    file.syncNow();
  } finally {
    file.close();
  }
  disk.rename(temporary, name);
  const directory = name.slice(0, Math.max(name.lastIndexOf('/'), 0));
  disk.syncDirectory(directory);
  if (directory !== '') disk.syncDirectory('');
}

/** Whether there was one. */
export function removeIfThere(disk: Disk, name: string): boolean {
  try {
    disk.remove(name);
    return true;
  } catch (error) {
    if (error instanceof DiskError && error.code === 'missing') return false;
    throw error;
  }
}
