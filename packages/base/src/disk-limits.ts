/** The limits other than free bytes at which a disk counts as full. Each text names the cause and the remedy. */
import type { DiskError } from './errors.ts';

type DiskLimit = 'inodes' | 'quota' | 'fileSize' | 'openFiles';

export const DISK_LIMITS: Readonly<Record<DiskLimit, string>> = {
  inodes: 'the file system has no free inodes (see df -i): delete unneeded files on it, or enlarge it',
  quota: "the disk quota is exhausted: raise it, or delete unneeded files of the node's user",
  fileSize: 'a file has reached the size limit: raise the limit (ulimit -f, or LimitFSIZE= in systemd)',
  openFiles: 'too many files are open: raise the limit (ulimit -n), or stop the processes that hold them',
};

/** Returns the text of the limit that the error names. It is in `detail`, so that it survives a worker's reply. */
export function diskLimitOf(error: DiskError | undefined): string | undefined {
  return Object.values(DISK_LIMITS).find((text) => error?.detail.endsWith(text));
}
