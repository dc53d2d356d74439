/**
 * Guards a ring that has a password, but accepts peers without a secret or certificate. A member receives all data and
 * can change the users, so a peer must prove, with the method `password`, that it has one of two kinds of key.
 *
 * 1. A new node proves the hash of an administrator's password.
 * 2. Two members that have met prove the random ids of the boots that they have recorded for each other. A change of
 *    the passwords therefore locks out neither a member that was down, nor one that is restored from a checkpoint.
 * 3. Release 0.6 lacks the method. While a member may still run it, only nodes of that release connect without a proof.
 *    A request to join always needs one.
 */
import type { PeerIdentity } from '@torc/base/ports/transport';
import { protocolOf } from '@torc/base/protocol';
import type { RingMember } from '@torc/control/member';
import type { Topology } from '@torc/control/ring-api';
import type { StoredBoots } from '@torc/ring/membership/cluster-files';
import { BOOTS_PER_PEER } from '@torc/ring/membership/peer-boot-ids';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { Users } from '../acl/users.ts';

const PROTOCOL_OF_PASSWORDS = 7;

type Boots = readonly NodeBootCountAndBootId[];

interface DirectoryAtStart extends StoredBoots {
  readonly topology: Topology;
  readonly isRestored: boolean;
}

export class RingPassword {
  /** Until it is set, the node has no password. */
  users: Users | undefined;
  /** Set once a peer has proved a key. This node may have missed that the ring has a password. */
  wasProved = false;
  #member: RingMember | undefined;
  #atStart: DirectoryAtStart | undefined;
  #ownBoots: Boots = [];

  /** Adds the keys of a member's directory. Call it before the node opens, which clears the boots of a restored one. */
  recall(directory: DirectoryAtStart): void {
    this.#atStart = directory;
    this.#ownBoots = directory.ownBoots.slice(-BOOTS_PER_PEER);
  }

  /** Adds the keys of a running member. */
  serve(member: RingMember, ownBoots: Boots): void {
    const cleared = this.#atStart?.isRestored === true ? this.#ownBoots : [];
    this.#member = member;
    this.#ownBoots = [...cleared, ...ownBoots].slice(-BOOTS_PER_PEER);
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
    const mayHaveMissedIt = this.wasProved || this.#atStart?.isRestored === true;
    return this.isRequired || mayHaveMissedIt || (this.users?.administratorKeys.length ?? 0) > 0;
  }

  admitsWithoutProof({ features }: PeerIdentity): boolean {
    return !this.isRequired || (!this.isRequiredOfAll && protocolOf(features) < PROTOCOL_OF_PASSWORDS);
  }

  /** The keys that this node proves to a peer. The peer has recorded one of this node's recent boots. */
  keysOfferedTo(peer: string | undefined): readonly string[] {
    return this.#keysWith(this.#bootsOf(peer).slice(-1));
  }

  /** The keys that admit a peer. It may run on an old copy of its disk, so its earlier boots count too. */
  keysAcceptedFrom(peer: string): readonly string[] {
    return this.#keysWith(this.#bootsOf(peer));
  }

  /** The newest boots come first, because they are the most likely to match. */
  #keysWith(peerBoots: Boots): readonly string[] {
    const own = this.#ownBoots.toReversed();
    const bootKeys = peerBoots.toReversed().flatMap((theirs) => own.map((ours) => bootKey(ours, theirs)));
    return [...bootKeys, ...(this.users?.administratorKeys ?? [])];
  }

  #bootsOf(peer: string | undefined): Boots {
    const topology = this.#member?.ring.topology ?? this.#atStart?.topology;
    const actor = topology?.members.find(({ id }) => id === peer)?.actor;
    if (actor === undefined) return [];
    const recorded = this.#member?.peerBoots.allOf(actor) ?? [];
    return recorded.length > 0 ? recorded : (this.#atStart?.peerBoots.allOf(actor) ?? []);
  }
}

function bootKey(...pair: Boots): string {
  const ids = pair.map(({ bootId }) => bootId).sort((a, b) => a - b);
  return `boots ${ids.join(' ')}`;
}
