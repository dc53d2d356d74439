/**
 * Tracks the nodes that have asked to join while a cluster is bootstrapping. Only the bootstrapping node (the founder)
 * keeps this list. This file performs no I/O.
 *
 * 1. A node stays in the list as long as it keeps repeating its join request. A node that dies is dropped, and its name
 *    becomes free again.
 * 2. Once the expected number of nodes has arrived, the list is final.
 * 3. This class never sends the list to other nodes. The founder sends it only after storing it durably and starting as
 *    a member. If the founder crashes before then, it can start over, because no other node has seen the list.
 */
import type { MemberAddress } from '@torc/base/address';
import { JoinRefusal, type JoinAnswer } from './join-answer.ts';
import { addressText } from '../settings/node-address.ts';
import { validateMemberList, memberText, type PeerListEntry } from '../settings/peer-list.ts';

/**
 * A node that is waiting to form the cluster is dropped from the list of arrived nodes this long after its last join
 * request. A live node repeats the request about ten times in this period.
 */
export const BOOTSTRAP_REGISTRATION_TTL_MS = 3000;

interface Registration {
  readonly member: PeerListEntry;
  readonly askedMs: number;
}

export class BootstrapNodeRegistry {
  readonly #founder: PeerListEntry;
  readonly #expected: number;
  readonly #registrations = new Map<string, Registration>();
  #list: readonly PeerListEntry[] | undefined;

  /** `expected` is the number of nodes that the new cluster needs, including `founder`. */
  constructor(founder: PeerListEntry, expected: number) {
    this.#founder = founder;
    this.#expected = expected;
    this.#sealIfComplete();
  }

  /** All members sorted by name, once all have arrived. */
  get list(): readonly PeerListEntry[] | undefined {
    return this.#list;
  }

  get names(): readonly string[] {
    return [this.#founder.node, ...this.#registrations.keys()];
  }

  /** Registers a node's join request. Throws a `JoinRefusal` if it conflicts with a listed node. */
  ask(member: PeerListEntry, nowMs: number): JoinAnswer {
    if (this.#list === undefined) {
      this.#dropExpired(nowMs);
      this.#admit(member);
      this.#registrations.set(member.node, { member, askedMs: nowMs });
      this.#sealIfComplete();
    }
    const guests = [...this.#registrations.values()].filter((guest) => guest.member.node !== member.node);
    return {
      state: 'waiting',
      here: this.#registrations.size + 1,
      expected: this.#expected,
      ask: guests.map((guest) => addressText(guest.member)),
    };
  }

  #dropExpired(nowMs: number): void {
    for (const [node, { askedMs }] of this.#registrations)
      if (nowMs - askedMs > BOOTSTRAP_REGISTRATION_TTL_MS) this.#registrations.delete(node);
  }

  #admit(member: PeerListEntry): void {
    if (member.node === this.#founder.node) {
      throw new JoinRefusal('refused', `${member.node} is the name of the bootstrapping node: choose another --node`);
    }
    if (havePortConflict(member, this.#founder)) {
      throw new JoinRefusal(
        'refused',
        `${memberText(member)} uses the same port as the bootstrapping node ${memberText(this.#founder)}: choose another --port or --peer-port`,
      );
    }
    // Drop any listed node that has the same host and port as the joining node. Only one process can bind a port, so
    // that listed node must have exited.
    for (const [node, guest] of this.#registrations)
      if (havePortConflict(member, guest.member)) this.#registrations.delete(node);
    const namesake = this.#registrations.get(member.node);
    if (namesake === undefined) return;
    throw new JoinRefusal(
      'taken',
      `the name ${member.node} is already used by the node at ${addressText(namesake.member)}: choose another --node`,
    );
  }

  #sealIfComplete(): void {
    if (this.#registrations.size + 1 < this.#expected) return;
    this.#list = validateMemberList([this.#founder, ...[...this.#registrations.values()].map(({ member }) => member)]);
  }
}

export function havePortConflict(a: MemberAddress, b: MemberAddress): boolean {
  return a.host === b.host && [a.respPort, a.peerPort].some((port) => port === b.respPort || port === b.peerPort);
}
