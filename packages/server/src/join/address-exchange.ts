/**
 * Exchanges addresses between members ("roll calls"). A request carries the sender's address, and the reply carries the
 * responder's time and all member addresses that it knows. A member whose address has changed is therefore found as
 * long as it can reach one other member. See `docs/internals/protocols/peer-auth.md`.
 */
import { setMaxListeners } from 'node:events';
import process from 'node:process';
import type { MemberAddress } from '@torc/base/address';
import { DiskError, fallbackOnRejection } from '@torc/base/errors';
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';
import type { Topology } from '@torc/control/ring-api';
import { readAddressChangesFile, writeAddressChangesFile } from '../directory/addresses-file.ts';
import { AskError, sendOneRespCommand } from '../net/ask-server.ts';
import type { NodeLog } from '../log/node-log.ts';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { requestMemberAddresses } from './member-requests.ts';
import { FOUNDER_CALL_INTERVAL_MS, ringNotice } from './ring-call.ts';
import { MemberAddresses } from './member-addresses.ts';
import { addressText } from '../settings/node-address.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';
import { type AddressExchangeReply, encodeAddressExchangeReply, type PeerRequest } from './peer-requests.ts';
import { membersWithAddresses } from './topology-members.ts';

/**
 * Retry interval for members that have not answered. Members that have answered are polled
 * by `ClockSkewMonitor` instead.
 */
const RETRY_INTERVAL_MS = 1000;

/** The number of members that call the first one frequently while it is away. */
const FOUNDER_CALLERS = 3;

export interface MemberAddressExchangeDeps {
  readonly node: string;
  /** Returns the latest topology. It is read on every use, because a new member is dialled as soon as it is added. */
  readonly topology: () => Topology;
  /** The ring's founding members, as given to this node at startup. */
  readonly founders: readonly PeerListEntry[];
  /**
   * The address given with `--join`. While any member is unreachable, this node also asks the server at this address
   * for the members' current addresses. The reply is accepted from whichever ring member is running there.
   */
  readonly seed: MemberAddress | undefined;
  /** Whether this node has recorded a boot of the member. */
  readonly hasMet: (node: string) => boolean;
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly disk: Disk;
  readonly log: NodeLog;
}

export class MemberAddressExchange {
  /** Returns the node's expiry clock, and whether it stores keys. Set once the node has been created. */
  nodeState: (() => Pick<AddressExchangeReply, 'timeMs' | 'hasKeys'>) | undefined;
  /** Whether another member has reported that it stores keys. */
  peerHasKeys = false;
  readonly #deps: MemberAddressExchangeDeps;
  readonly #addresses: MemberAddresses;
  #topology: Topology;
  #members: readonly PeerListEntry[];
  readonly #end = new AbortController();
  /** The names of the members that did not respond to the most recent address request. */
  readonly #missing = new Set<string>();
  /**
   * The names of the members for which an address request is being retried. The empty string stands for the node at the
   * address given with `--join`.
   */
  readonly #retrying = new Set<string>();
  #isAnnouncing = false;
  #isCallingFounder = false;
  #founderTimer: Timer | undefined;
  #nextNoticeMs = 0;
  #timer: Timer | undefined;
  #saved: Promise<void> = Promise.resolve();

  constructor(deps: MemberAddressExchangeDeps) {
    const { node, founders, disk, log, clock } = deps;
    const moves = readAddressChangesFile(disk);
    if (moves === undefined) log.emit('addresses-not-kept', { error: 'the file is damaged' });
    this.#deps = deps;
    this.#topology = deps.topology();
    this.#members = membersWithAddresses(this.#topology, founders);
    this.#addresses = new MemberAddresses(node, this.#members, moves ?? [], clock.monotonicMs());
    // Also try the addresses in the configured member list. An operator may have edited that list, so its addresses can
    // be newer than those in the topology.
    for (const listed of founders) this.#addresses.recordHint(listed.node, listed);
    for (const name of this.others) this.#missing.add(name);
    setMaxListeners(0, this.#end.signal);
  }

  get addresses(): MemberAddresses {
    this.updateMembers();
    return this.#addresses;
  }

  /** The members, with the addresses at which they joined. */
  get members(): readonly PeerListEntry[] {
    this.updateMembers();
    return this.#members;
  }

  get others(): readonly string[] {
    return this.members.map(({ node }) => node).filter((name) => name !== this.#deps.node);
  }

  /**
   * Updates the member list from the latest topology, and contacts new members immediately. A new member that has been
   * waiting to be added learns of its addition only when another member contacts it.
   */
  updateMembers(): void {
    const { node: own, founders, clock } = this.#deps;
    const [before, topology] = [this.#topology, this.#deps.topology()];
    if (topology === before) return;
    this.#topology = topology;
    const stayed = topology.members.filter(({ actor }) => before.members.some((one) => one.actor === actor));
    const stays = (name: string): boolean => stayed.some(({ id }) => id === name);
    // Update the tracked members in two steps: first remove those that left, then add the new ones. A new node that
    // reuses a removed node's name then does not inherit that node's addresses.
    this.#addresses.setMembers(
      this.#members.filter(({ node }) => stays(node)),
      clock.monotonicMs(),
    );
    this.#members = membersWithAddresses(topology, founders);
    this.#addresses.setMembers(this.#members, clock.monotonicMs());
    for (const name of this.#missing) if (!stays(name)) this.#missing.delete(name);
    for (const { node } of this.#members) if (!stays(node) && node !== own) void this.query(node);
  }

  /**
   * Sends `address`, this node's own address, to all other members. Retries every second for the members that have not
   * responded.
   */
  announce(address: MemberAddress): void {
    const { node, clock } = this.#deps;
    this.addresses.recordAnnounced(node, address, clock.monotonicMs());
    this.#isAnnouncing = true;
    this.#timer?.cancel();
    for (const other of this.others) void this.query(other);
    this.#retryLater();
  }

  /**
   * If `node` is the ring's first member, calls it for as long as its peer port is closed, so often that it hears of
   * this ring before it serves on an empty directory (`ring-call.ts`).
   */
  async #callFounder(node: string): Promise<void> {
    const address = this.addresses.of(node);
    const [first, ...others] = this.#topology.members;
    const isCaller = first?.id === node && others.slice(0, FOUNDER_CALLERS).some(({ id }) => id === this.#deps.node);
    if (!isCaller || !this.#deps.hasMet(node)) return;
    if (this.#isCallingFounder || address === undefined || this.#end.signal.aborted) return;
    this.#isCallingFounder = true;
    const call = { isAbsent: false };
    await this.queryAt(address, node, () => (call.isAbsent = true));
    this.#isCallingFounder = call.isAbsent;
    if (!call.isAbsent || this.#end.signal.aborted) return;
    this.#founderTimer = this.#deps.clock.setTimer(FOUNDER_CALL_INTERVAL_MS, () => {
      this.#isCallingFounder = false;
      void this.#callFounder(node);
    });
  }

  /** Tries each candidate address of the member. Returns `undefined` if it responds at none. */
  async query(node: string): Promise<AddressExchangeReply | undefined> {
    for (const address of this.addresses.candidates(node)) {
      const presence = await this.queryAt(address, node, () => void this.#onAbsent(node, address));
      if (presence !== undefined) return presence;
    }
    if (this.others.includes(node)) this.#missing.add(node);
    return undefined;
  }

  /**
   * Sends an address request to `address`. Returns the reply if it comes from a member of this ring, and
   * otherwise `undefined`. If a name is given, the member must have it.
   */
  async queryAt(
    address: MemberAddress,
    expectedNode?: string,
    onAbsent?: () => void,
  ): Promise<AddressExchangeReply | undefined> {
    const { node: own, dialer } = this.#deps;
    const { clusterId } = this.#topology;
    const { signal } = this.#end;
    const told = this.#isAnnouncing ? this.addresses.of(own) : undefined;
    const met = expectedNode !== undefined && this.#deps.hasMet(expectedNode) && ({ hasMet: true } as const);
    const question = { kind: 'roll-call', clusterId, ...(told && { address: told }), ...met } as const;
    const presence = await requestMemberAddresses(dialer, {
      address,
      question,
      signal,
      onAbsent,
      ...(expectedNode !== undefined && { node: expectedNode }),
    });
    if (signal.aborted || presence?.clusterId !== clusterId || presence.node !== (expectedNode ?? presence.node))
      return undefined;
    for (const [node, place] of presence.places) {
      if (node === presence.node) this.#recordAddress(node, place);
      else this.addresses.recordHint(node, place);
    }
    this.peerHasKeys ||= presence.hasKeys === true;
    if (told !== undefined) this.#missing.delete(presence.node);
    return presence;
  }

  /** Replies to an address request of the authenticated peer `from`. Returns `undefined` if it is for another ring. */
  answer(from: string, { clusterId, address }: Extract<PeerRequest, { kind: 'roll-call' }>): string | undefined {
    if (clusterId !== this.#topology.clusterId) return undefined;
    if (address !== undefined) this.#recordAddress(from, address);
    const places = new Map(Object.entries(this.addresses.all));
    return encodeAddressExchangeReply({
      clusterId,
      processId: process.pid,
      places,
      ...this.nodeState?.(),
    });
  }

  /**
   * Stops sending address requests to other members. Resolves when all pending writes of their addresses to disk have
   * finished.
   */
  async close(): Promise<void> {
    this.#end.abort();
    this.#timer?.cancel();
    this.#founderTimer?.cancel();
    await this.#saved;
  }

  /** A standalone node at the first member's address opens its peer port only after a notice on its client port. */
  async #onAbsent(node: string, address: MemberAddress): Promise<void> {
    const { node: own, clock, hasMet } = this.#deps;
    if (this.#topology.members[0]?.id !== node || !hasMet(node) || this.#end.signal.aborted) return;
    void this.#callFounder(node);
    if (clock.monotonicMs() < this.#nextNoticeMs) return;
    this.#nextNoticeMs = clock.monotonicMs() + RETRY_INTERVAL_MS / 2;
    const endpoint = { host: address.host, port: address.respPort };
    const sent = sendOneRespCommand(endpoint, ringNotice(own, node), RETRY_INTERVAL_MS);
    await sent.catch(fallbackOnRejection([AskError], undefined));
  }

  #recordAddress(node: string, address: MemberAddress): void {
    const { node: own, clock, log } = this.#deps;
    if (node === own || this.#end.signal.aborted || !this.addresses.recordAnnounced(node, address, clock.monotonicMs()))
      return;
    log.emit('peer-moved', { peer: node, address: addressText(address) });
    this.#saved = this.#saved.then(() => this.#save());
  }

  async #save(): Promise<void> {
    try {
      await writeAddressChangesFile(this.#deps.disk, this.addresses.addressChanges);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#deps.log.emit('addresses-not-kept', { error: error.message });
    }
  }

  #retryLater(): void {
    const { clock, seed } = this.#deps;
    this.#timer = clock.setTimer(RETRY_INTERVAL_MS, () => {
      this.#retryLater();
      for (const node of this.#missing) this.#retry(node, () => this.query(node));
      if (seed !== undefined && this.#missing.size > 0) this.#retry('', () => this.queryAt(seed));
    });
  }

  #retry(name: string, query: () => Promise<unknown>): void {
    if (this.#retrying.has(name)) return;
    this.#retrying.add(name);
    void query().finally(() => this.#retrying.delete(name));
  }
}
