/** A ring member's peer networking: its peer port, its credentials and the addresses of the other members. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { MemberAddress } from '@torc/base/address';
import { assert } from '@torc/base/assert';
import { DamageError, DiskError, fallbackOn } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';
import {
  enrolDataDirectory,
  type EnrolOptions,
  MembershipError,
  rejoinAdvice,
  requireNotRemovedFromRing,
  storeFirstTopology,
} from '@torc/ring/membership/enrol';
import type { RingApi, Topology } from '@torc/control/ring-api';
import type { JoinRingOptions, RingMember } from '@torc/control/member';
import type { NodePorts } from '@torc/node/compose';
import { readStoredBoots, type StoredBoots } from '@torc/ring/membership/cluster-files';
import type { FalseRingError } from '@torc/ring/membership/false-ring';
import { readIdentity } from '@torc/ring/membership/identity-file';
import { RingCallPolicy } from '@torc/ring/membership/ring-call-policy';
import { manifestNumbers } from '@torc/storage/commit-log/names';
import { isCheckpoint } from '@torc/storage/maintenance/checkpoint';
import type { Users } from '../acl/users.ts';
import { isRestored } from '../directory/state-files.ts';
import type { NodeLog } from '../log/node-log.ts';
import { peerRefusalLogger } from '../log/peer-refusals.ts';
import { handshakeRefusalText } from '../peer-auth/handshake.ts';
import type { PeerCredentials } from '../peer-auth/peer-credentials.ts';
import { PeerDialer, type PeerEndpoint } from '../peer-auth/peer-dialer.ts';
import { PeerPort, tcpTransport } from '../ports/transport-tcp.ts';
import { PeerTraffic } from '../transport/peer-connection.ts';
import { PASSWORD_PROBLEM, PASSWORD_REFUSAL, replyTextForJoinRequest } from './join-answer.ts';
import { lacksPasswordOf } from './member-requests.ts';
import { addressText } from '../settings/node-address.ts';
import { type AddressOptions, ownAddress, type OwnAddress } from '../settings/own-address.ts';
import { type MemberSettings, type PeerListEntry, PeerListError, randomClusterId } from '../settings/peer-list.ts';
import { parsePeerRequest } from './peer-requests.ts';
import { awaitRingCall, falseRingError, newRingRefusal, type RingCall, ringCallOf } from './ring-call.ts';
import { RingMembershipHandler, type RingMembershipHandlerDeps } from './ring-membership-handler.ts';
import { ShardingLayoutSelector, unconfirmedIdentity } from './sharding-layout-selector.ts';
import { MemberAddressExchange } from './address-exchange.ts';

export { MembershipError, rejoinAdvice, requireNotRemovedFromRing };
export { FalseRingError } from '@torc/ring/membership/false-ring';
export { ProcessRevertedError, ProcessSupersededError } from '@torc/ring/membership/stale-disk-check';

/**
 * Timeout of each request in the startup check for a second process running as this member. It is short, so that an
 * unreachable peer does not delay the start.
 */
const TIMEOUT_MS = 1000;

export interface PeerSettings extends MemberSettings {
  /** Whether this node is the ring's only founder. It may then keep the data that it stored as a standalone node. */
  readonly isSoleFounder?: boolean;
  /** Whether the node was told to create the ring or to join it. Omitted for a member that is listed in `--peers`. */
  readonly role?: 'bootstrap' | 'join';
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

export function resolveOwnAddress({ members, node, address }: PeerSettings, options: AddressOptions): OwnAddress {
  const own = members.find((listed) => listed.node === node);
  if (own === undefined) throw new PeerListError(`the member list does not include this node, ${node}`);
  return address ?? ownAddress(options, own);
}

/** Returns the id of the ring that a data directory belongs to. Returns `undefined` if it is new or unreadable. */
export function readClusterId(disk: Disk): string | undefined {
  return fallbackOn([DamageError, DiskError], undefined, () => readIdentity(disk)?.clusterId);
}

/** Manages a member's peer port and outgoing peer requests, from binding the port until shutdown. */
export class PeerNetwork {
  readonly traffic: PeerTraffic = new PeerTraffic();
  readonly port: PeerPort;
  readonly node: string;
  readonly own: OwnAddress;
  readonly choice: ShardingLayoutSelector;
  readonly #peering: PeerSettings;
  readonly #dialer: PeerDialer;
  readonly #log: NodeLog;
  readonly #refused: ReturnType<typeof peerRefusalLogger>;
  #addressExchange: MemberAddressExchange | undefined;
  #hasLoggedOtherRing = false;
  /** The current boot is among them once the node is open. */
  #readOwnBoots = (): StoredBoots['ownBoots'] => [];
  /** Whether the call of another ring would stop this node now. */
  #stopsOnCall = (): boolean => false;
  #onFalseRing: ((error: FalseRingError) => void) | undefined;
  /** The running node and its handler for membership changes. Undefined until `serve` is called. */
  #serving: { readonly member: RingMember; readonly changes: RingMembershipHandler } | undefined;

  constructor(peering: PeerSettings, own: OwnAddress, credentials: PeerCredentials, log: NodeLog) {
    const { node } = peering;
    this.#peering = peering;
    this.node = node;
    this.own = own;
    this.#dialer = new PeerDialer(node, credentials);
    this.choice = new ShardingLayoutSelector(peering, this.#dialer);
    this.#log = log;
    this.#refused = peerRefusalLogger(log, () => performance.now());
    this.port = new PeerPort(
      { host: own.bind, port: own.peerPort },
      { node, credentials, refused: this.#onAuthFailure },
    );
  }

  /** Whether this node was told to join the ring, or has found that the ring already stores keys. */
  get isJoining(): boolean {
    return this.#peering.role === 'join' || this.#addressExchange?.peerHasKeys === true;
  }

  /** Makes a sole founder's ring settings durable, so that `enrol` applies them even after a restart. */
  async storeRingSettings(disk: Disk): Promise<void> {
    await storeFirstTopology(disk, await this.#enrolOptions(disk));
  }

  /**
   * Records this node's ring membership in a new data directory, or verifies the membership stored in an existing one.
   * Rejects if the directory belongs to another node, or if this member is already running elsewhere.
   * `users` supply the password that this node proves meanwhile.
   */
  async enrol(ports: NodePorts, users: Users): Promise<JoinRingOptions> {
    const { clock, disk } = ports;
    const { members: founders, node, role, seed } = this.#peering;
    const { password } = this.#dialer.credentials;
    if (password !== undefined) password.users = users;
    this.#noteStoreAge(ports);
    const call = await this.#callOfOwnRing(disk);
    const isNew = readIdentity(disk) === undefined;
    if (isNew) await this.#requirePassword(call === undefined ? founders : [{ ...call.address, node: call.peer }]);
    const { identity, topology } = await enrolDataDirectory(disk, await this.#enrolOptions(disk, call?.clusterId));
    const [port, dialer, log] = [this.port, this.#dialer, this.#log];
    const newest = (): Topology => this.#serving?.member.ring.topology ?? topology;
    const addressExchange = new MemberAddressExchange({
      node,
      topology: newest,
      founders,
      seed,
      hasMet: (name) => this.#hasMet(name),
      dialer,
      clock,
      disk,
      log,
    });
    this.#addressExchange = addressExchange;
    this.#readOwnBoots = () => readStoredBoots(disk, identity.actor).ownBoots;
    const directory = { ...readStoredBoots(disk, identity.actor), topology, isRestored: isRestored(ports) };
    password?.recall(directory);
    await requireNoDuplicate(addressExchange, node, this.own.advertised);
    // A member that has served on this disk starts in any case: a peer that refuses it may be the outdated one.
    const hasMetNobody = topology.members.every(({ actor }) => directory.peerBoots.allOf(actor).length === 0);
    if (!isNew && (directory.isRestored || hasMetNobody)) {
      const addresses = Object.entries(addressExchange.addresses.all);
      await this.#requirePassword(addresses.map(([name, address]) => ({ ...address, node: name })));
    }
    addressExchange.announce(this.own.advertised);
    port.authenticator.onRequest = (...request) => this.#answer(...request);
    const book = (name: string): PeerEndpoint | undefined => {
      const address = addressExchange.addresses.of(name);
      return address && { host: address.host, port: address.peerPort, node: name };
    };
    const parts = {
      clock,
      address: node,
      port,
      book,
      dialer,
      traffic: this.traffic,
      refused: this.#refused,
      onAuthFailure: this.#onAuthFailure,
    };
    const createsRing = role === 'bootstrap' || (topology.members.length === 1 && call === undefined);
    const withholdsFlags = !createsRing && unconfirmedIdentity(disk) !== undefined && !isCheckpoint(ports);
    return {
      ...identity,
      topology,
      withholdsFlags,
      expectsPeers: call !== undefined,
      transport: (own) => tcpTransport({ ...parts, identity: own }),
    };
  }

  /**
   * Starts tracking membership changes in the node's topology, and starts handling join requests. `onFalseRing` must
   * stop the node.
   */
  serve(
    member: RingMember,
    ring: RingApi,
    admission: Pick<RingMembershipHandlerDeps, 'mayJoin' | 'settings'>,
    onFalseRing: (error: FalseRingError) => void,
  ): { readonly addressExchange: MemberAddressExchange; readonly changes: RingMembershipHandler } {
    const addressExchange = this.#addressExchange;
    assert(addressExchange !== undefined, 'a member is enrolled before it serves');
    const changes = new RingMembershipHandler({
      ring,
      view: member.ring,
      addressExchange,
      dialer: this.#dialer,
      founders: this.#peering.members,
      ...admission,
    });
    this.#serving = { member, changes };
    this.#dialer.credentials.password?.serve(member, this.#readOwnBoots());
    this.#onFalseRing = onFalseRing;
    addressExchange.nodeState = () => ({
      timeMs: member.node.wallMs(),
      hasKeys: member.node.mayHaveKeys,
    });
    member.ring.onChange(() => addressExchange.updateMembers());
    member.peers.handlers.on('lost', (actor) => {
      const [first] = member.ring.topology.members;
      if (first?.actor === actor) void addressExchange.query(first.id);
    });
    return { addressExchange, changes };
  }

  announce(address: MemberAddress): void {
    this.#addressExchange?.announce(address);
  }

  /**
   * Stops exchanging addresses with other members, and resolves when no more writes to the directory are pending. The
   * port stays open until the node's transport closes it.
   */
  async stopRequests(): Promise<void> {
    this.#onFalseRing = undefined;
    this.choice.close();
    await this.#addressExchange?.close();
  }

  /** The ring would refuse this node's connections anyway. An early error says why, and leaves the data untouched. */
  async #requirePassword(members: readonly Pick<PeerListEntry, 'node' | 'host' | 'peerPort'>[]): Promise<void> {
    if (this.#dialer.credentials.password === undefined) return;
    const others = members.filter(({ node }) => node !== this.node);
    const checks = others.map((member) => lacksPasswordOf(this.#dialer, member, AbortSignal.timeout(TIMEOUT_MS)));
    if ((await Promise.all(checks)).includes(true)) throw new MembershipError(PASSWORD_PROBLEM);
  }

  /**
   * Lets a ring claim a node that is alone in `--peers` and has an empty directory. Throws if the node's flags do not
   * describe that ring.
   */
  async #callOfOwnRing(disk: Disk): Promise<RingCall | undefined> {
    const { members, role, isSoleFounder = false } = this.#peering;
    if (members.length > 1 || role !== undefined || isSoleFounder || readIdentity(disk) !== undefined) return undefined;
    const call = await awaitRingCall(this.port);
    if (call === undefined || this.choice.isCandidate(call.clusterId)) return call;
    throw newRingRefusal(this.node, call);
  }

  #noteStoreAge({ clock, disk, probe }: NodePorts): void {
    if (manifestNumbers(disk.list('')).length > 0) return;
    const [policy, createdAtMs] = [new RingCallPolicy(probe), clock.monotonicMs()];
    // A caller that a member's peer port accepts can also remove the member.
    this.#stopsOnCall = () => policy.stops({ ageMs: clock.monotonicMs() - createdAtMs, trustsCaller: true });
  }

  #hasMet(name: string): boolean {
    const member = this.#serving?.member;
    const actor = member?.ring.topology.members.find(({ id }) => id === name)?.actor;
    return actor !== undefined && member?.peerBoots.of(actor) !== undefined;
  }

  async #enrolOptions(disk: Disk, callerClusterId?: string): Promise<EnrolOptions> {
    // The cluster id is normally a hash of the member list, so that all founding members compute the same id. A node
    // that founds a ring alone uses a random id instead. With the hash, a different ring founded later at the same
    // address would get the same id.
    const soleFounder = this.#peering.isSoleFounder === true && { keepsData: true, clusterId: randomClusterId() };
    return { ...(await this.choice.choose(disk, callerClusterId)), ...soleFounder };
  }

  #answer(from: string, line: string, isByName: boolean, hasProof: boolean): string | undefined | Promise<string> {
    const question = parsePeerRequest(line);
    if (question?.kind === 'roll-call') {
      // Only a running member sends its address. A new node sends none when it asks which ring is running.
      if (question.address !== undefined)
        this.#noteRunning(from, question.clusterId, ringCallOf(from, question, isByName));
      return this.#addressExchange?.answer(from, question);
    }
    const changes = this.#serving?.changes;
    if (changes === undefined || (question?.kind !== 'join' && question?.kind !== 'check-password')) return undefined;
    if (!hasProof && this.#dialer.credentials.password?.isRequired === true) {
      this.#onAuthFailure(from, handshakeRefusalText('needs-password'));
      return PASSWORD_REFUSAL;
    }
    if (question.kind === 'check-password') return '{}';
    return replyTextForJoinRequest(
      (asker) => changes.admit(asker, question.freeBytes, question),
      question.member,
      from,
    );
  }

  #noteRunning(peer: string, clusterId: string, call: RingCall | undefined): void {
    const member = this.#serving?.member;
    if (this.choice.noteRunning(clusterId) || member === undefined) return;
    const { topology } = member.ring;
    if (topology.clusterId === clusterId) return;
    const mayServe = member.recoveryStatus.state !== 'new' || member.node.mayHaveKeys;
    // If this node has met the caller too, the caller is the one that has replaced its directory.
    const isExpected = call !== undefined && mayServe && !this.#hasMet(peer);
    if (isExpected && this.#stopsOnCall()) return this.#onFalseRing?.(falseRingError(this.node, call));
    if (this.#hasLoggedOtherRing) return;
    const isAlone = topology.members.length === 1;
    const { role, members } = this.#peering;
    const isListed = role === undefined && members.some(({ node }) => node === peer);
    if (!isAlone && !isListed && !isExpected) return;
    this.#hasLoggedOtherRing = true;
    if (isAlone || isExpected) this.#log.emit('expected-by-other-ring', { peer });
    else this.#log.emit('founders-disagree', { peer });
  }

  readonly #onAuthFailure = (node: string, why: string): void => this.#refused({ node }, why);
}

/**
 * Throws a `MembershipError` if this member is already running elsewhere, for example from a copy of its directory.
 * Both processes would write under the same node id, and mistake each other's writes for their own. Before announcing
 * its address, this node asks the other members for the address that they have on record for it, and checks whether a
 * node with its name responds there.
 *
 * The check misses a duplicate process that is paused, unreachable or starting at the same moment, or whose address no
 * running member knows. In that case the older of the two processes stops at its next peer handshake
 * (`@torc/ring/membership/stale-disk-check`).
 */
async function requireNoDuplicate(
  addressExchange: MemberAddressExchange,
  node: string,
  own: MemberAddress,
): Promise<void> {
  const others = Object.entries(addressExchange.addresses.all).filter(([name]) => name !== node);
  await withTimeout(Promise.all(others.map(([name, address]) => addressExchange.queryAt(address, name))));
  const elsewhere = addressExchange.addresses
    .candidates(node)
    .filter((place) => addressText(place) !== addressText(own));
  const calls = elsewhere.map(async (place) => {
    const duplicate = await addressExchange.queryAt(place, node);
    if (duplicate === undefined) return;
    const where = addressText(place).replace(/@\d+$/, '');
    throw new MembershipError(
      `${node} is already running at ${where} as process ${duplicate.processId}: stop that process first. Two nodes with the same name would lose writes`,
    );
  });
  await withTimeout(Promise.all(calls));
}

async function withTimeout(work: Promise<unknown>): Promise<void> {
  await Promise.race([work, sleep(TIMEOUT_MS, undefined, { ref: false })]);
}
