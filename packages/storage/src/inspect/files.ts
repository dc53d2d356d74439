/** Lists and classifies the files of a data directory, for inspection. */
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { closeAfter } from '../file-access.ts';
import { CHECKPOINTS_DIRECTORY } from '../maintenance/checkpoint.ts';
import { checkpointNumbers, logSegmentNumbers, manifestNumbers, isTemporaryName } from '../commit-log/names.ts';
import { nameFilesIn, summaryNumbers, tableNumbers } from '../sstable/names.ts';

export type FileKind =
  | 'manifest'
  | 'table'
  | 'summary'
  | 'names'
  | 'log'
  | 'checkpoint'
  | 'reserve'
  | 'temporary'
  | 'salvaged'
  | 'lock'
  /** The files that hold a cluster node's identity and the cluster topology. The storage engine does not use them. */
  | 'member'
  /** The ACL users and the function libraries. The storage engine does not use them either. */
  | 'server'
  /** The directory with the copies that checkpoints leave. */
  | 'copies'
  | 'unknown';

export interface FileReport {
  readonly path: string;
  readonly kind: FileKind;
  /** Absent if the size cannot be read, as for a directory. */
  readonly bytes?: number;
}

/** Log segments and manifests are read into memory whole, so larger files cannot be read. */
export const MAX_LOG_FILE_BYTES: number = 2 ** 31 - 1;

/** Returns the directory's files with their kinds and sizes, sorted by name. */
export function listFiles(disk: Disk): FileReport[] {
  return disk.list('').map((path) => {
    const bytes = fileSizeOf(disk, path);
    return { path, kind: fileKindOf(path), ...(bytes === undefined ? {} : { bytes }) };
  });
}

/** Returns an error's message without the path and offset. */
export function errorDetail(error: DamageError | DiskError): string {
  const { path, message } = error;
  const before = error instanceof DamageError ? new DamageError(path, error.offset, '') : new DiskError('io', path, '');
  return message.slice(before.message.length);
}

/** Like `errorDetail`, but includes the offset. Used where the output already shows the path. */
export function errorDetailWithOffset(error: DamageError | DiskError): string {
  return error instanceof DamageError ? `damaged at byte ${error.offset}: ${errorDetail(error)}` : errorDetail(error);
}

export function newestManifest(disk: Disk): number | undefined {
  return manifestNumbers(disk.list('')).at(-1);
}

/** Returns `undefined` if the size cannot be read. */
export function fileSizeOf(disk: Disk, path: string): number | undefined {
  return fallbackOn([DiskError], undefined, () => closeAfter(disk.open(path), (file) => file.sizeBytes()));
}

export function fileKindOf(path: string): FileKind {
  if (isTemporaryName(path)) return 'temporary';
  if (path.startsWith('salvaged-')) return 'salvaged';
  if (path === 'reserve') return 'reserve';
  if (path === 'LOCK' || path.startsWith('LOCK.')) return 'lock';
  if (path === 'identity' || path === 'cluster') return 'member';
  if (['users', 'functions', 'uses', 'eviction', 'levels', 'indexes'].includes(path)) return 'server';
  if (path === CHECKPOINTS_DIRECTORY) return 'copies';
  const names = [path];
  if (tableNumbers(names).length > 0) return 'table';
  if (summaryNumbers(names).length > 0) return 'summary';
  if (nameFilesIn(names).length > 0) return 'names';
  if (logSegmentNumbers(names).length > 0) return 'log';
  if (manifestNumbers(names).length > 0) return 'manifest';
  return checkpointNumbers(names).length > 0 ? 'checkpoint' : 'unknown';
}
