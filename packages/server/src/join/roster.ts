/**
 * The members of a topology with their addresses. A ring's first topology has none, because every founder computes it
 * from its list; the first change of members writes them all into it.
 */
import type { Topology } from '@torc/node/admin/ring-api';
import type { JoiningNode } from '@torc/node/admin/change-results';
import { addressText, parseAddress } from './node-address.ts';
import type { ListedMember } from './peer-list.ts';

/** `founders`: the list that this node was started with. A member without any known address is left out. */
export function rosterOf({ members }: Topology, founders: readonly ListedMember[] = []): readonly ListedMember[] {
  return members.flatMap(({ id: node, address, dc, rack, host: hostLabel, weight }) => {
    const listed = address === undefined ? founders.find((one) => one.node === node) : parseAddress(address);
    if (listed === undefined) return [];
    const { host, respPort, peerPort } = listed;
    return [{ node, host, respPort, peerPort, dc, rack, hostLabel, weight }];
  });
}

/** Whether a node can find every member by the topology alone. */
export function hasAddresses({ members }: Topology): boolean {
  return members.every(({ address }) => address !== undefined);
}

export function joiningNode(member: ListedMember): JoiningNode {
  const { node: id, hostLabel: host, rack, dc, weight } = member;
  return { id, host, rack, dc, weight, address: addressText(member) };
}
