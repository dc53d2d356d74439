/** The place of a server in a ring: its port for peers, its credentials, and the addresses of the other members. */
import type { Bucket } from '@torc/node/bucket';
import { enrol, MembershipError } from '@torc/node/membership/enrol';
import type { Membership } from '@torc/node/member';
import type { NodePorts } from '@torc/node/compose';
import type { NodeLog } from '../log/node-log.ts';
import { logRefusals } from '../log/peer-refusals.ts';
import type { PeerCredentials } from '../peer-auth/peer-credentials.ts';
import { PeerDialer, type PeerPlace } from '../peer-auth/peer-dialer.ts';
import { PeerPort, tcpTransport } from '../ports/transport-tcp.ts';
import { type AddressOptions, ownAddress, type OwnAddress } from './own-address.ts';
import { expectedMembers, type ListedMember, type MemberAddress, PeerListError } from './peer-list.ts';
import { RollCall } from './roll-call.ts';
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
  /** Of a node that founded or joined, whose settings say where it is. Without it the list does. */
  readonly address?: OwnAddress;
  /** The address of `--join`. */
  readonly seed?: MemberAddress;
}

export function ownPlace({ members, node, address }: Peering, options: AddressOptions): OwnAddress {
  const own = members.find((listed) => listed.node === node);
  if (own === undefined) throw new PeerListError(`the list does not name ${node}, which is to be started`);
  return address ?? ownAddress(options, own);
}

/** A member's side towards its peers, from the binding of its port to its end. */
export class PeerSide {
  readonly port: PeerPort;
  readonly #peering: Peering;
  readonly #own: OwnAddress;
  readonly #dialer: PeerDialer;
  readonly #log: NodeLog;
  readonly #refused: ReturnType<typeof logRefusals>;

  constructor(peering: Peering, own: OwnAddress, credentials: PeerCredentials, log: NodeLog) {
    const { node, members } = peering;
    this.#peering = peering;
    this.#own = own;
    this.#dialer = new PeerDialer(node, credentials);
    this.#log = log;
    this.#refused = logRefusals(log, () => performance.now());
    const isMember = (name: string): boolean => members.some((member) => member.node === name);
    const keeper = { node, credentials, isMember, refused: this.#unproved };
    this.port = new PeerPort({ host: own.bind, port: own.peerPort }, keeper);
  }

  /** Enrols the directory. Rejects when it is another node's, or when a process of this name runs elsewhere. */
  async enrol({ clock, disk }: NodePorts): Promise<{ readonly membership: Membership; readonly roll: RollCall }> {
    const { members, node, mayFound, buckets, seed } = this.#peering;
    const { identity, topology } = await enrol(disk, expectedMembers(members, node, mayFound, buckets));
    const [port, dialer, log] = [this.port, this.#dialer, this.#log];
    const roll = new RollCall({ node, clusterId: identity.clusterId, members, seed, dialer, clock, disk, log });
    await requireNoTwin(roll, node, this.#own.advertised).catch(async (error: unknown) => {
      await roll.close();
      throw error;
    });
    roll.announce(this.#own.advertised);
    port.gate.answerer = (from, question) => roll.answer(from, question);
    const book = (name: string): PeerPlace | undefined => {
      const address = roll.addresses.of(name);
      return address && { host: address.host, port: address.peerPort, node: name };
    };
    const parts = { clock, address: node, port, book, dialer, refused: this.#refused, unproved: this.#unproved };
    const transport: Membership['transport'] = (own) => tcpTransport({ ...parts, identity: own });
    return { membership: { ...identity, topology, transport }, roll };
  }

  readonly #unproved = (node: string, why: string): void => this.#refused({ node }, why);
}
