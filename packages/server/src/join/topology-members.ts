/**
 * Lists the members of a topology with their addresses. A ring's first topology contains no addresses, because every
 * founding member computes that topology from the configured member list. The first membership change writes the
 * addresses of all members into the topology.
 */
import type { Topology } from '@torc/control/ring-api';
import type { JoiningNode } from '@torc/ring/membership/change-results';
import { addressText, parseAddress } from '../settings/node-address.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';

/**
 * Lists the members of a topology with their addresses. An address that the topology lacks is looked up in `founders`,
 * the list of founding members. Members without a known address are omitted.
 */
export function membersWithAddresses(
  { members }: Topology,
  founders: readonly PeerListEntry[] = [],
): readonly PeerListEntry[] {
  return members.flatMap(({ id: node, address, dc, rack, host: hostLabel, weight }) => {
    const listed = address === undefined ? founders.find((one) => one.node === node) : parseAddress(address);
    if (listed === undefined) return [];
    const { host, respPort, peerPort } = listed;
    return [{ node, host, respPort, peerPort, dc, rack, hostLabel, weight }];
  });
}

/** Whether the topology has the address of every member. */
export function allMembersHaveAddresses({ members }: Topology): boolean {
  return members.every(({ address }) => address !== undefined);
}

export function toJoiningNode(member: PeerListEntry): JoiningNode {
  const { node: id, hostLabel: host, rack, dc, weight } = member;
  return { id, host, rack, dc, weight, address: addressText(member) };
}
