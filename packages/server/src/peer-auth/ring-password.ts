/**
 * Guards a ring that has a password, but accepts peers without a secret or certificate. A member receives all data and
 * can change the users, so a peer must prove, with the method `password`, that it has one of two kinds of key.
 *
 * 1. A new node proves the hash of an administrator's password.
 * 2. Two members that have met prove the random ids of the boots that they have recorded for each other. A change of
 *    the passwords therefore never locks out a member that was down.
 * 3. Release 0.6 lacks the method. While a member may still run it, only nodes of that release connect without a proof.
 *    A request to join always needs one.
 */
import type { PeerIdentity } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { RingMember } from '@torc/control/member';
import { BOOTS_PER_PEER } from '@torc/ring/membership/peer-boot-ids';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { Users } from '../acl/users.ts';

const PROTOCOL_OF_PASSWORDS = 7;

export class RingPassword {
  /** Until it is set, the node has no password. */
  users: Users | undefined;
  /** Set once a peer has proved a key. This node may have missed that the ring has a password. */
  wasProved = false;
  #member: RingMember | undefined;
  #ownBoots: readonly NodeBootCountAndBootId[] = [];

  /** Adds the keys of a running member. */
  serve(member: RingMember, ownBoots: readonly NodeBootCountAndBootId[]): void {
    this.#member = member;
    this.#ownBoots = ownBoots.slice(-BOOTS_PER_PEER);
  }

  /** Whether the ring has a password, as far as this node knows. */
  get isRequired(): boolean {
    return this.users?.isRingOpen === false;
  }

  /** Whether no peer at all is accepted without a proof. */
  get isRequiredOfAll(): boolean {
    return this.isRequired && this.#member?.peers.protocols.allHave(PROTOCOL_OF_PASSWORDS) === true;
  }

  /** Whether a peer may require a proof of this node. */
  get isExpected(): boolean {
    return this.isRequired || this.wasProved || (this.users?.administratorKeys.length ?? 0) > 0;
  }

  admitsWithoutProof({ features }: PeerIdentity): boolean {
    return !this.isRequired || (!this.isRequiredOfAll && protocolOf(features) < PROTOCOL_OF_PASSWORDS);
  }

  /** The keys that this node may share with a peer, the most specific first. */
  keysFor(peer: string | undefined): readonly string[] {
    return [...this.#bootKeysFor(peer), ...(this.users?.administratorKeys ?? [])];
  }

  /** The peer has recorded one of this node's recent boots, and combines it in the same way with each of its own. */
  #bootKeysFor(peer: string | undefined): readonly string[] {
    const actor = this.#member?.ring.topology.members.find(({ id }) => id === peer)?.actor;
    const recorded = actor === undefined ? undefined : this.#member?.peerBoots.of(actor);
    if (recorded === undefined) return [];
    return this.#ownBoots.map((own) => `boots ${[own.bootId, recorded.bootId].sort((a, b) => a - b).join(' ')}`);
  }
}
