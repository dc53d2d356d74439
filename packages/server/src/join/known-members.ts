/** The members that a directory knows: by its topology once that has their addresses, else by the founders' list. */
import type { Disk } from '@torc/base/ports/disk';
import { enrolAdmitted, requireNotRemoved } from '@torc/node/membership/enrol';
import { readIdentity } from '@torc/node/membership/identity-file';
import { readTopology, storedTopology } from '@torc/node/membership/topology-file';
import type { Joined } from './ask-until-joined.ts';
import { JoinRefusal } from './join-answer.ts';
import { readMembers, type StoredMembers, writeMembers } from './members-file.ts';
import { hasAddresses, rosterOf } from './roster.ts';

export interface KnownMembers extends StoredMembers {
  /** They come from the topology of a ring whose members have changed. */
  readonly hasChanged: boolean;
}

/** `undefined`: the directory has neither. Throws a `MembershipError` when its node was removed. */
export function knownMembers(disk: Disk): KnownMembers | undefined {
  requireNotRemoved(disk);
  const identity = readIdentity(disk);
  const topology = identity && readTopology(disk);
  if (identity !== undefined && topology !== undefined && hasAddresses(topology)) {
    return { node: identity.node, members: rosterOf(topology), hasChanged: true };
  }
  const stored = readMembers(disk);
  return stored && { ...stored, hasChanged: false };
}

/** Settles when the answer is durable. */
export async function keepJoined(disk: Disk, node: string, joined: Joined): Promise<KnownMembers> {
  if (joined.state === 'formed') {
    await writeMembers(disk, { node, members: joined.members });
    return { node, members: joined.members, hasChanged: false };
  }
  const bytes = new Uint8Array(Buffer.from(joined.topology, 'base64'));
  const topology = storedTopology(bytes);
  const actor = topology?.members.find(({ id }) => id === node)?.actor;
  if (topology === undefined || actor === undefined || !hasAddresses(topology)) {
    throw new JoinRefusal('refused', `the topology that it was given lacks ${node}, or the address of a member`);
  }
  await enrolAdmitted(disk, node, { actor, topology: bytes });
  return { node, members: rosterOf(topology), hasChanged: true };
}
