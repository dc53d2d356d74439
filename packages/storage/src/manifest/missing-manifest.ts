/**
 * Detects whether a data directory has lost its manifest. A directory without a manifest may also never have had one.
 * That is the case if the directory is new, if the process crashed before writing the first manifest, or if the
 * directory uses the legacy storage format.
 */
import { DamageError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { FILE_HEADER_BYTES, FRAME_HEADER_BYTES } from '../commit-log/frame.ts';
import { readFileHeader } from '../commit-log/log-reader.ts';
import { checkpointNumbers, logSegmentFileName, logSegmentNumbers, manifestNumbers } from '../commit-log/names.ts';
import { readFileRange } from '../file-access.ts';
import { tableNumbers } from '../sstable/names.ts';

/**
 * A version number of the commit log's file format. From this version on, the manifest is created before any write is
 * logged. In earlier versions, a log with writes but no manifest is normal.
 */
const FIRST_VERSION = 2;

/**
 * Checks whether the directory has lost its manifest. If so, returns a message that says which files show this. Returns
 * `undefined` if a manifest exists or none is expected.
 */
export function describeMissingManifest(disk: Disk, names: readonly string[]): string | undefined {
  if (manifestNumbers(names).length > 0) return undefined;
  if (tableNumbers(names).length > 0) return 'the directory has tables but no manifest';
  const segments = logSegmentNumbers(names).map(logSegmentFileName);
  const [first] = segments;
  if (first === undefined || checkpointNumbers(names).length > 0 || versionOf(disk, first) < FIRST_VERSION) {
    return undefined;
  }
  return segments.some((path) => hasFrames(disk, path))
    ? 'the directory has a log with writes but no manifest'
    : undefined;
}

/**
 * Returns the file format version of a log segment, or 0 if its header is invalid. Log recovery reports an invalid
 * header later.
 */
function versionOf(disk: Disk, path: string): number {
  return fallbackOn([DamageError], 0, () => readFileHeader(disk, path, 'log').version);
}

/** Whether the segment contains a frame. Even a torn frame is never all zeros. */
function hasFrames(disk: Disk, path: string): boolean {
  return readFileRange(disk, path, FILE_HEADER_BYTES, FRAME_HEADER_BYTES).some((byte) => byte !== 0);
}
