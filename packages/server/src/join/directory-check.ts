/**
 * Whether a directory would be taken by the node that is to start on it, asked without a start: the same rules decide, on a disk
 * that refuses every write.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { enrol, requireNoMember } from '@torc/node/membership/enrol';
import { requireNoList } from './members-file.ts';
import { expectedMembers } from './peer-list.ts';
import type { Peering } from './peering.ts';

/** How the disk refuses a write: where one is met, the directory was taken. */
export class WriteRefused extends DiskError {}

/** Refuses a directory that is a member's, or about to become one's. */
export function requireLone(disk: Disk): void {
  requireNoMember(disk);
  requireNoList(disk);
}

/** `undefined`: a node that is alone. Throws what the start would throw. */
export async function checkDirectory(disk: Disk, member: Peering | undefined): Promise<void> {
  if (member === undefined) return requireLone(disk);
  const { node, members, mayFound } = member;
  try {
    await enrol(disk, expectedMembers(members, node, mayFound));
  } catch (error) {
    if (!(error instanceof WriteRefused)) throw error;
  }
}
