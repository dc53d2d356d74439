/** Short uses of a file, which close it before they return. */
import type { Disk } from '@torc/base/ports/disk';

/** Closes `file` after `work`, even if that throws. `work` must be synchronous. */
export function closeAfter<File extends { close(): void }, T>(file: File, work: (file: File) => T): T {
  try {
    return work(file);
  } finally {
    file.close();
  }
}

/** Reads `length` bytes at `position`, or fewer if the file ends before. */
export function readFileRange(disk: Disk, path: string, position: number, length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  const readBytes = closeAfter(disk.open(path), (file) => file.readNow(bytes, 0, length, position));
  return bytes.subarray(0, readBytes);
}

/** Creates a file and syncs it, but not its directory. */
export function writeNewFile(disk: Disk, path: string, bytes: Uint8Array): void {
  closeAfter(disk.create(path), (file) => {
    for (let at = 0; at < bytes.length;) at += file.writeNow(bytes, at, bytes.length - at, at);
    file.syncNow();
  });
}
