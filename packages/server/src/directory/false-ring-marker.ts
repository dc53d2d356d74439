/**
 * The file `false-ring` marks the directory of a node that was stopped because it served in place of a ring's member.
 * It keeps a supervisor from restarting the node, and holds the reason as text.
 */
import { asciiBytes } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { readSmallText } from '@torc/node/documents/small-file';
import { MembershipError } from '@torc/ring/membership/enrol';
import { writeNewFile } from '@torc/storage/file-access';

const MARKER_FILE = 'false-ring';
const MAX_BYTES = 4096;

export const FALSE_RING_REMEDY: string = `The other ring lacks the writes that this directory holds: move it away, and keep it until you have copied them. If the other ring is obsolete, stop its members, delete the file ${MARKER_FILE} in this directory, and start the node again`;

/** Synchronous, because the process exits next. Without the file, a restarted node serves, and only logs the call. */
export function markFalseRing(disk: Disk, reason: string): void {
  try {
    writeNewFile(disk, MARKER_FILE, asciiBytes(`${reason}\n`));
    disk.syncDirectory('');
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}

/** Throws a `MembershipError` if the directory is marked. */
export function requireNoFalseRing(disk: Disk): void {
  const reason = readSmallText(disk, MARKER_FILE, MAX_BYTES);
  if (reason === undefined) return;
  throw new MembershipError(`the node was stopped because ${reason.trim()}. ${FALSE_RING_REMEDY}`);
}
