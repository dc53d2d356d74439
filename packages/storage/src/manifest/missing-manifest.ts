/**
 * Tells a directory whose manifest is missing from one that needs none yet: a new one, also where a crash struck before the first manifest, and
 * one from before there were manifests.
 */
import { DamageError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { FILE_HEADER_BYTES, FRAME_HEADER_BYTES } from '../commit-log/frame.ts';
import { readFileHeader } from '../commit-log/log-reader.ts';
import { checkpointNumbers, logName, logNumbers, manifestNumbers } from '../commit-log/names.ts';
import { tableNumbers } from '../sstable/names.ts';

/** Logs of this version and later ones take no write before there is a manifest. */
const FIRST_VERSION = 2;

/** The sign that a manifest was there; `undefined` when there is one, or none is missing. */
export function whatLacksManifest(disk: Disk, names: readonly string[]): string | undefined {
  if (manifestNumbers(names).length > 0) return undefined;
  if (tableNumbers(names).length > 0) return 'there are tables, and no manifest that says which of them count';
  const segments = logNumbers(names).map(logName);
  const [first] = segments;
  if (first === undefined || checkpointNumbers(names).length > 0 || versionOf(disk, first) < FIRST_VERSION) {
    return undefined;
  }
  return segments.some((path) => hasFrames(disk, path)) ? 'there is a log with writes, and no manifest' : undefined;
}

/** 0 for a header that does not check out: the log's reader will say so. */
function versionOf(disk: Disk, path: string): number {
  try {
    return readFileHeader(disk, path, 'log').version;
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    return 0;
  }
}

/** A frame is never all zeros, whole or torn. */
function hasFrames(disk: Disk, path: string): boolean {
  const file = disk.open(path);
  try {
    const bytes = new Uint8Array(FRAME_HEADER_BYTES);
    const read = file.readNow(bytes, 0, bytes.length, FILE_HEADER_BYTES);
    return bytes.subarray(0, read).some((byte) => byte !== 0);
  } finally {
    file.close();
  }
}
