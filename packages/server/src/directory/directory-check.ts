/**
 * Checks whether a node could start on a data directory, without starting it. The normal startup checks run on a disk
 * that rejects every write.
 */
import type { Advice } from '@torc/base/advice';
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import {
  enrolDataDirectory,
  identityOf,
  readMemberTopology,
  requireNotRemovedFromRing,
  requireStandaloneDirectory,
} from '@torc/ring/membership/enrol';
import { type ReplicationFactor, replicationFactorOf } from '@torc/ring/membership/initial-replicas';
import { requireNoFalseRing } from './false-ring-marker.ts';
import { requireNoMembersFile } from './members-file.ts';
import { requireNoCheckpointInSubdirectory } from './saved-checkpoints.ts';
import { damagedStateFiles, type NodeStart } from './state-files.ts';
import { type MemberSettings, membershipFromPeerList } from '../settings/peer-list.ts';
import { type LevelFlags, requireAchievableLevels } from '../settings/level-flags.ts';

/** Thrown by the read-only disk. Reaching a write means that the directory passed the checks. */
export class ReadOnlyDiskError extends DiskError {}

/** Throws if a misplaced backup, a marker or a damaged state file prevents this start. The engine checks its own. */
export function requireIntactDirectory(start: NodeStart): void {
  requireNoCheckpointInSubdirectory(start.ports);
  requireNoFalseRing(start.ports.disk);
  for (const { file, damage } of damagedStateFiles(start.ports.disk)) {
    if (file.preventsStart?.(start, damage) === true) throw damage;
  }
}

/**
 * Throws if the directory belongs to a ring member, or to a node that has stored a member list but has not started as a
 * member yet.
 */
export function requireNonMemberDirectory(disk: Disk, advice?: Advice): void {
  requireStandaloneDirectory(disk, advice);
  requireNoMembersFile(disk, advice);
}

/**
 * Throws the error that starting a node on this data directory would throw, if any. `member` is `undefined` for a
 * standalone node.
 */
export async function requireStartableDataDirectory(
  disk: Disk,
  member: MemberSettings | undefined,
  levels: LevelFlags,
): Promise<void> {
  if (member === undefined) {
    requireNonMemberDirectory(disk);
    return requireAchievableLevels(levels, undefined);
  }
  const expected = membershipFromPeerList(member.members, member.node, member.mayFound, member);
  try {
    await enrolDataDirectory(disk, expected);
  } catch (error) {
    if (!(error instanceof ReadOnlyDiskError)) throw error;
  }
  requireAchievableLevels(levels, storedFactorOf(disk) ?? expected.replicas);
}

/** Like `requireStartableDataDirectory`, for a node without a member list. A new one learns N only when it joins. */
export function requireRejoinableDataDirectory(disk: Disk, levels: LevelFlags): void {
  requireNotRemovedFromRing(disk);
  const factor = storedFactorOf(disk);
  if (factor !== undefined) requireAchievableLevels(levels, factor);
}

function storedFactorOf(disk: Disk): ReplicationFactor | undefined {
  return identityOf(disk) && replicationFactorOf(readMemberTopology(disk));
}
