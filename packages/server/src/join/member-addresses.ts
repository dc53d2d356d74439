/**
 * Tracks the current address of each ring member. The member list has the address at which each member joined, and a
 * member whose address changes announces the new one. This file performs no I/O.
 *
 * 1. A new address is accepted only from the member itself. An address reported by a third node is just a candidate to
 *    try, so stale information cannot undo an address change.
 * 2. Each address change is stored together with the member list's address at that time, and applies only while the
 *    list still has that address. If an operator edits the list, the edit therefore takes precedence.
 */
import type { MemberAddress } from '@torc/base/address';
import type { AddressChange } from '../directory/addresses-file.ts';
import { addressText } from '../settings/node-address.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';

export const MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS = 15_000;
const MAX_HINTS = 3;

interface Entry {
  readonly listed: MemberAddress;
  now: MemberAddress;
  /** Addresses reported by other members, newest first. */
  hints: readonly MemberAddress[];
  heardMs: number;
}

export class MemberAddresses {
  readonly #own: string;
  readonly #entries = new Map<string, Entry>();

  constructor(own: string, members: readonly PeerListEntry[], addressChanges: readonly AddressChange[], nowMs: number) {
    this.#own = own;
    this.setMembers(members, nowMs);
    for (const { node, listed, now } of addressChanges) {
      const entry = this.#entries.get(node);
      if (entry !== undefined && isSame(entry.listed, listed)) entry.now = now;
    }
  }

  /**
   * Replaces the set of tracked members with `members`. A member that was already tracked keeps its last known address.
   */
  setMembers(members: readonly PeerListEntry[], nowMs: number): void {
    for (const name of this.#entries.keys()) if (members.every(({ node }) => node !== name)) this.#entries.delete(name);
    for (const { node, host, respPort, peerPort } of members) {
      const listed = { host, respPort, peerPort };
      this.#entries.set(node, { now: listed, hints: [], heardMs: nowMs, ...this.#entries.get(node), listed });
    }
  }

  get all(): Readonly<Record<string, MemberAddress>> {
    return Object.fromEntries([...this.#entries].map(([node, { now }]) => [node, now]));
  }

  /**
   * The other members whose current address differs from the one in the member list. This node is omitted, because its
   * address is taken from its settings at each start.
   */
  get addressChanges(): readonly AddressChange[] {
    const addressChanges = [...this.#entries].map(([node, { listed, now }]) => ({ node, listed, now }));
    return addressChanges.filter(({ node, listed, now }) => node !== this.#own && !isSame(listed, now));
  }

  of(node: string): MemberAddress | undefined {
    return this.#entries.get(node)?.now;
  }

  /** The addresses at which to try a member, most likely first. */
  candidates(node: string): readonly MemberAddress[] {
    const entry = this.#entries.get(node);
    return entry === undefined ? [] : distinct([entry.now, ...entry.hints, entry.listed]);
  }

  /** Records an address announced by the member itself. Returns whether the address changed. */
  recordAnnounced(node: string, address: MemberAddress, nowMs: number): boolean {
    const entry = this.#entries.get(node);
    if (entry === undefined) return false;
    const hasMoved = !isSame(entry.now, address);
    Object.assign(entry, { now: address, hints: [], heardMs: nowMs });
    return hasMoved;
  }

  recordHint(node: string, address: MemberAddress): void {
    const entry = this.#entries.get(node);
    if (entry === undefined || isSame(entry.now, address)) return;
    entry.hints = distinct([address, ...entry.hints]).slice(0, MAX_HINTS);
  }

  /**
   * Whether a node with an empty data directory may rejoin as the member `node` from `address`. This is refused while
   * that member is still responding at a different address.
   */
  mayRejoin(node: string, address: MemberAddress, nowMs: number): boolean {
    const entry = this.#entries.get(node);
    if (entry === undefined || node === this.#own) return false;
    return isSame(entry.now, address) || nowMs - entry.heardMs >= MIN_SILENCE_BEFORE_ADDRESS_CHANGE_MS;
  }
}

function isSame(a: MemberAddress, b: MemberAddress): boolean {
  return addressText(a) === addressText(b);
}

function distinct(addresses: readonly MemberAddress[]): readonly MemberAddress[] {
  return addresses.filter((address, at) => addresses.findIndex((other) => isSame(other, address)) === at);
}
