/** Reads a data directory's view of its ring, without starting the node or locking the directory. */
import type { MemberAddress } from '@torc/base/address';
import type { Disk } from '@torc/base/ports/disk';
import { readIdentity } from '@torc/ring/membership/identity-file';
import { readTopology } from '@torc/ring/membership/topology-file';
import { MemberAddresses } from './member-addresses.ts';
import { allMembersHaveAddresses, membersWithAddresses } from './topology-members.ts';
import { readAddressChangesFile } from '../directory/addresses-file.ts';

export interface StoredMember {
  readonly clusterId: string;
  /** The numeric id of the member that owns the directory. */
  readonly actor: number;
  readonly epoch: number;
  /** The members, at their last known addresses. Undefined while the ring has only had its listed founders. */
  readonly changedMembers: readonly (MemberAddress & { readonly node: string; readonly actor: number })[] | undefined;
}

/** Returns `undefined` if the directory is not a member's. Throws if its files are unreadable. */
export function readStoredMember(disk: Disk): StoredMember | undefined {
  const identity = readIdentity(disk);
  const topology = identity && readTopology(disk);
  if (identity === undefined || topology?.clusterId !== identity.clusterId) return undefined;
  const addresses = new MemberAddresses('', membersWithAddresses(topology), readAddressChangesFile(disk) ?? [], 0);
  const members = topology.members.flatMap(({ id: node, actor }) => {
    const address = addresses.of(node);
    return address === undefined ? [] : [{ ...address, node, actor }];
  });
  const { clusterId, actor } = identity;
  const changedMembers = allMembersHaveAddresses(topology) ? members : undefined;
  return { clusterId, actor, epoch: topology.epoch, changedMembers };
}
