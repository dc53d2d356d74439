/** A ring member's peer networking: its peer port, its credentials and the addresses of the other members. */
import { setTimeout as sleep } from 'node:timers/promises';
import { assert } from '@torc/base/assert';
import { DamageError, DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import { enrol, MembershipError, REJOIN_ADVICE, requireNotRemoved } from '@torc/node/membership/enrol';
import type { RingApi, Topology } from '@torc/node/admin/ring-api';
import type { Member, Membership } from '@torc/node/member';
import type { NodePorts } from '@torc/node/compose';
import { readIdentity } from '@torc/node/membership/identity-file';
import type { NodeLog } from '../log/node-log.ts';
import { logRefusals } from '../log/peer-refusals.ts';
import type { PeerCredentials } from '../peer-auth/peer-credentials.ts';
import { PeerDialer, type PeerPlace } from '../peer-auth/peer-dialer.ts';
import { PeerPort, tcpTransport } from '../ports/transport-tcp.ts';
import { joinReply } from './join-answer.ts';
import { addressText } from './node-address.ts';
import { type AddressOptions, ownAddress, type OwnAddress } from './own-address.ts';
import {
  type ListedMember,
  type MemberAddress,
  PeerListError,
  randomClusterId,
  type RingSettings,
} from './peer-list.ts';
import { parseQuestion } from './questions.ts';
import { RingChanges } from './ring-changes.ts';
import { RingChoice } from './ring-choice.ts';
import { RollCall } from './roll-call.ts';

export { MembershipError, REJOIN_ADVICE, requireNotRemoved };
export { SupersededError } from '@torc/node/membership/start-check';

/**
 * Timeout of each request in the startup check for a second process running as this member. It is short, so that an
 * unreachable peer does not delay the start.
 */
const WAIT_MS = 1000;

export interface Peering extends RingSettings {
  readonly node: string;
  /**
   * The members with which the ring was created, as returned by `parsePeerList`. Members that were added later are not
   * listed here; they are recorded in the ring's topology.
   */
  readonly members: readonly ListedMember[];
  /** Whether this node may create a new cluster if its data directory has never been used. */
  readonly mayFound: boolean;
  /** Whether this node is the ring's only founder. It may then keep the data that it stored as a standalone node. */
  readonly foundsAlone?: boolean;
  /**
   * This node's address, derived from its settings. Set for a node that bootstrapped or joined the ring. If omitted,
   * the address is taken from the member list.
   */
  readonly address?: OwnAddress;
  /** The address of the existing node that was given with `--join`. */
  readonly seed?: MemberAddress;
  /** The ring that this node's peers were found to run, from `TorcServer.needsRestart`. */
  readonly foundClusterId?: string;
}

export function ownPlace({ members, node, address }: Peering, options: AddressOptions): OwnAddress {
  const own = members.find((listed) => listed.node === node);
  if (own === undefined) throw new PeerListError(`the member list does not include this node, ${node}`);
  return address ?? ownAddress(options, own);
}

/** Returns the id of the ring that a data directory belongs to. Returns `undefined` if it is new or unreadable. */
export function clusterIdIn(disk: Disk): string | undefined {
  try {
    return readIdentity(disk)?.clusterId;
  } catch (error) {
    if (!(error instanceof DamageError || error instanceof DiskError)) throw error;
    return undefined;
  }
}

/** Manages a member's peer port and outgoing peer requests, from binding the port until shutdown. */
export class PeerSide {
  readonly port: PeerPort;
  readonly node: string;
  readonly own: OwnAddress;
  readonly choice: RingChoice;
  readonly #peering: Peering;
  readonly #dialer: PeerDialer;
  readonly #log: NodeLog;
  readonly #refused: ReturnType<typeof logRefusals>;
  #roll: RollCall | undefined;
  /** The running node and its handler for membership changes. Undefined until `serve` is called. */
  #serving: { readonly member: Member; readonly changes: RingChanges } | undefined;

  constructor(peering: Peering, own: OwnAddress, credentials: PeerCredentials, log: NodeLog) {
    const { node } = peering;
    this.#peering = peering;
    this.node = node;
    this.own = own;
    this.#dialer = new PeerDialer(node, credentials);
    this.choice = new RingChoice(peering, this.#dialer);
    this.#log = log;
    this.#refused = logRefusals(log, () => performance.now());
    this.port = new PeerPort({ host: own.bind, port: own.peerPort }, { node, credentials, refused: this.#unproved });
  }

  /**
   * Records this node's ring membership in a new data directory, or verifies the membership stored in an existing one.
   * Rejects if the directory belongs to another node, or if this member is already running elsewhere.
   */
  async enrol({ clock, disk }: NodePorts): Promise<Membership> {
    const { members: founders, node, foundsAlone, seed } = this.#peering;
    // The cluster id is normally a hash of the member list, so that all founding members compute the same id. A node
    // that founds a ring alone uses a random id instead. With the hash, a different ring founded later at the same
    // address would get the same id.
    const alone = foundsAlone === true && { keepsData: true, clusterId: randomClusterId() };
    const { identity, topology } = await enrol(disk, { ...(await this.choice.choose(disk)), ...alone });
    const [port, dialer, log] = [this.port, this.#dialer, this.#log];
    const newest = (): Topology => this.#serving?.member.ring.topology ?? topology;
    const roll = new RollCall({ node, topology: newest, founders, seed, dialer, clock, disk, log });
    this.#roll = roll;
    await requireNoTwin(roll, node, this.own.advertised);
    roll.announce(this.own.advertised);
    port.gate.answerer = (from, line) => this.#answer(from, line);
    const book = (name: string): PeerPlace | undefined => {
      const address = roll.addresses.of(name);
      return address && { host: address.host, port: address.peerPort, node: name };
    };
    const parts = { clock, address: node, port, book, dialer, refused: this.#refused, unproved: this.#unproved };
    return { ...identity, topology, transport: (own) => tcpTransport({ ...parts, identity: own }) };
  }

  /** Starts tracking membership changes in the node's topology, and starts handling join requests. */
  serve(
    member: Member,
    ring: RingApi,
    mayJoin: (node: string) => boolean,
  ): { readonly roll: RollCall; readonly changes: RingChanges } {
    const roll = this.#roll;
    assert(roll !== undefined, 'a member is enrolled before it serves');
    const changes = new RingChanges({
      ring,
      view: member.ring,
      roll,
      dialer: this.#dialer,
      founders: this.#peering.members,
      mayJoin,
    });
    this.#serving = { member, changes };
    roll.wallMs = () => member.node.wallMs();
    member.ring.onChange(() => roll.follow());
    return { roll, changes };
  }

  announce(address: MemberAddress): void {
    this.#roll?.announce(address);
  }

  /**
   * Stops exchanging addresses with other members, and resolves when no more writes to the directory are pending. The
   * port stays open until the node's transport closes it.
   */
  async closeCalls(): Promise<void> {
    this.choice.close();
    await this.#roll?.close();
  }

  #answer(from: string, line: string): string | undefined | Promise<string> {
    const question = parseQuestion(line);
    if (question?.kind === 'roll-call') {
      // Only a running member sends its address. A new node sends none when it asks which ring is running.
      if (question.address !== undefined) this.choice.noteRunning(question.clusterId);
      return this.#roll?.answer(from, question);
    }
    const changes = this.#serving?.changes;
    if (question?.kind !== 'join' || changes === undefined) return undefined;
    return joinReply((asker) => changes.admit(asker, question.freeBytes, question), question.member, from);
  }

  readonly #unproved = (node: string, why: string): void => this.#refused({ node }, why);
}

/**
 * Throws a `MembershipError` if this member is already running elsewhere, for example from a copy of its directory.
 * Both processes would write under the same node id, and mistake each other's writes for their own. Before announcing
 * its address, this node asks the other members for the address that they have on record for it, and checks whether a
 * node with its name responds there.
 *
 * The check misses a duplicate process that is paused, unreachable or starting at the same moment, or whose address no
 * running member knows. In that case the older of the two processes stops at its next peer handshake
 * (`@torc/node/membership/start-check`).
 */
async function requireNoTwin(roll: RollCall, node: string, own: MemberAddress): Promise<void> {
  const others = Object.entries(roll.addresses.all).filter(([name]) => name !== node);
  await inTime(Promise.all(others.map(([name, address]) => roll.callAt(address, name))));
  const elsewhere = roll.addresses.candidates(node).filter((place) => addressText(place) !== addressText(own));
  const calls = elsewhere.map(async (place) => {
    const twin = await roll.callAt(place, node);
    if (twin === undefined) return;
    const where = addressText(place).replace(/@\d+$/, '');
    throw new MembershipError(
      `${node} is already running at ${where} as process ${twin.processId}: stop that process first. Two nodes with the same name would lose writes`,
    );
  });
  await inTime(Promise.all(calls));
}

async function inTime(work: Promise<unknown>): Promise<void> {
  await Promise.race([work, sleep(WAIT_MS, undefined, { ref: false })]);
}
