/** The place of a server in a ring: its port for peers, and the addresses of the other members. */
import type { Bucket } from '@torc/node/bucket';
import { enrol, MembershipError } from '@torc/node/membership/enrol';
import type { Membership } from '@torc/node/member';
import type { NodePorts } from '@torc/node/compose';
import type { NodeLog } from '../log/node-log.ts';
import { logRefusals } from '../log/peer-refusals.ts';
import { type PeerPort, tcpTransport } from '../ports/transport-tcp.ts';
import { expectedMembers, PeerListError, type ListedMember } from './peer-list.ts';
import { requireNoTwin } from './twin.ts';

export { MembershipError };

export interface Peering {
  readonly node: string;
  /** All members: `parsePeerList`. */
  readonly members: readonly ListedMember[];
  /** A directory that belongs to nobody may become a member of a new cluster. */
  readonly mayFound: boolean;
  /** Of a ring that is founded; the default ones without. */
  readonly buckets?: readonly Bucket[];
}

export function ownPlace({ members, node }: Peering): ListedMember {
  const own = members.find((listed) => listed.node === node);
  if (own === undefined) throw new PeerListError(`the list does not name ${node}, which is to be started`);
  return own;
}

/** Enrols the directory. Rejects when it is another node's, or when a process of this name runs elsewhere. */
export async function membershipOf(
  peering: Peering,
  port: PeerPort,
  { clock, disk }: NodePorts,
  log: NodeLog,
): Promise<Membership> {
  const { members, node, mayFound, buckets } = peering;
  const enrolled = await enrol(disk, expectedMembers(members, node, mayFound, buckets));
  await requireNoTwin(enrolled.identity.clusterId, ownPlace(peering), members);
  const refused = logRefusals(log, () => clock.monotonicMs());
  const book = new Map(members.map((one) => [one.node, { host: one.host, port: one.peerPort, node: one.node }]));
  return {
    ...enrolled.identity,
    topology: enrolled.topology,
    transport: (identity) =>
      tcpTransport({ clock, identity, address: node, port, book: (name) => book.get(name), refused }),
  };
}
