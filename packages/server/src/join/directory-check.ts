/**
 * Whether a directory would be taken by the node that is to start on it, asked without a start: the same rules decide, on a disk
 * that refuses every write.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { enrol, requireNoMember } from '@torc/node/membership/enrol';
import { expectedMembers, type ListedMember } from './peer-list.ts';

export interface AskedMember {
  readonly node: string;
  readonly members: readonly ListedMember[];
  readonly mayFound: boolean;
}

/** How the disk refuses a write: where one is met, the directory was taken. */
export class WriteRefused extends DiskError {}

/** `undefined`: a node that is alone. Throws what the start would throw. */
export function checkDirectory(disk: Disk, member: AskedMember | undefined): void {
  if (member === undefined) return requireNoMember(disk);
  const { node, members, mayFound } = member;
  try {
    enrol(disk, expectedMembers(members, node, mayFound));
  } catch (error) {
    if (!(error instanceof WriteRefused)) throw error;
  }
}
