/**
 * Handles membership changes on a ring member: operator requests and join requests.
 *
 * 1. A node is added only after it has authenticated on the peer port, and on its own request only if `mayJoin` allows
 *    it.
 * 2. Every change writes the addresses of all members into the topology, so an admitted node needs no member list.
 */
import { LAYOUT_CHANGES } from '@torc/base/ports/transport';
import type { ChangeOptions, ChangeRequest, ChangeStatus, Refused } from '@torc/node/admin/change-results';
import { LAYOUT_CHANGE_FORMAT } from '@torc/node/admin/database-api';
import type { RingApi } from '@torc/node/admin/ring-api';
import { nextMemberShards } from '@torc/node/admin/sharding-on-growth';
import type { RingView } from '@torc/node/membership/ring-view';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { sharesPort } from './founding.ts';
import { admitted, answerOfMember, askAtPeerPort, type JoinAnswer, JoinRefusal } from './join-answer.ts';
import {
  candidateAt,
  type MemberChanges,
  type Order,
  refusalOfRelease,
  timed,
  type TimedPlan,
} from './member-changes.ts';
import { addressText } from './node-address.ts';
import { type ListedMember, type MemberAddress, MAX_MEMBERS } from './peer-list.ts';
import type { Release } from './questions.ts';
import type { RollCall } from './roll-call.ts';
import { hasAddresses, joiningNode } from './roster.ts';

export interface RingChangesParts {
  readonly ring: RingApi;
  readonly view: RingView;
  readonly roll: RollCall;
  readonly dialer: PeerDialer;
  /** The ring's founding members, as given to this node at startup. */
  readonly founders: readonly ListedMember[];
  /** Whether a node with this name may join on its own request. */
  readonly mayJoin: (node: string) => boolean;
}

interface Asked {
  readonly request: ChangeRequest;
  readonly options: ChangeOptions;
}

const ALREADY_RING: Refused = {
  refused: 'invalid',
  message:
    '--sharded and --unsharded apply only when a standalone node becomes a ring: use torc db shard or torc db unshard instead',
};

export class RingChanges implements MemberChanges {
  readonly #parts: RingChangesParts;

  constructor(parts: RingChangesParts) {
    this.#parts = parts;
  }

  async plan(order: Order): Promise<TimedPlan | Refused> {
    const { growth } = this.#parts.ring;
    const asked = await this.#asked(order);
    const plan = 'refused' in asked ? asked : await growth.plan(asked.request, asked.options);
    return 'refused' in plan ? plan : timed(plan, growth.list());
  }

  async apply(order: Order): Promise<ChangeStatus | Refused> {
    const asked = await this.#asked(order);
    return 'refused' in asked ? asked : this.#parts.ring.growth.apply(asked.request, asked.options);
  }

  /**
   * Answers the join request of a node that is already a member but has restarted with an empty data directory. Throws
   * a `JoinRefusal` if the request is rejected, for example because the node is not a member.
   */
  answerJoin(asker: ListedMember): JoinAnswer {
    const { ring, view, roll, founders } = this.#parts;
    const { addresses, members } = roll;
    if (!this.#isMember(asker.node))
      throw askAtPeerPort(asker.node, addresses.of(ring.nameOf(ring.actor))?.peerPort ?? 0);
    const mayReturn = addresses.mayReturn(asker.node, asker, ring.monotonicMs());
    const isListEnough = !hasAddresses(view.topology) && ring.databases.isAlwaysSharded;
    if (isListEnough) return answerOfMember(founders, asker, mayReturn);
    answerOfMember(members, asker, mayReturn);
    if (hasAddresses(view.topology)) return admitted(view.bytes);
    // The member list does not say which databases are unsharded, so the asker needs the topology, with addresses.
    void ring.growth.storeAddresses({ addresses: this.#addresses() });
    return { state: 'waiting', here: 0, expected: 0, ask: [], why: "the ring is storing its members' addresses" };
  }

  /**
   * Answers a join request from a member or a new node. A new node asks to be added to the ring by sending its free
   * disk space, `freeBytes`. Without that value it is rejected.
   */
  async admit(asker: ListedMember, freeBytes: number | undefined, release: Release): Promise<JoinAnswer> {
    if (this.#isMember(asker.node)) return this.answerJoin(asker);
    if (freeBytes === undefined)
      throw new JoinRefusal(
        'refused',
        `${asker.node} is not a member and has not been added to the ring with "torc add"`,
      );
    if (!this.#parts.mayJoin(asker.node)) return this.#waitForAdd(asker);
    const options = { addresses: this.#addresses(), freeBytes };
    const refusal = this.#tooOld(asker, release) ?? this.#clash(asker);
    const outcome = refusal ?? (await this.#parts.ring.growth.admit(joiningNode(asker), options));
    if (!('refused' in outcome)) return admitted(outcome.topology);
    throw new JoinRefusal(outcome.refused === 'unavailable' ? 'tryagain' : 'refused', outcome.message);
  }

  /**
   * Builds the reply that tells a joining node to wait until it is explicitly added. The reply lists the other members'
   * addresses, so that the node can try them too. A node that an autoscaler started needs this, because only the member
   * that runs the autoscaler will admit it.
   */
  #waitForAdd(asker: ListedMember): JoinAnswer {
    const why = `the ring accepts only nodes that are added explicitly: run torc add ${addressText(asker)}`;
    return { state: 'waiting', here: 0, expected: 0, ask: Object.values(this.#addresses()), why };
  }

  async #asked(order: Order): Promise<Asked | Refused> {
    if (!('at' in order)) return { request: order, options: { addresses: this.#addresses() } };
    if (order.kind === 'add' && order.pins !== undefined) return ALREADY_RING;
    const candidate = this.#clash(order.at) ?? (await candidateAt(this.#parts.dialer, order.at));
    if ('refused' in candidate) return candidate;
    const { member, freeBytes } = candidate;
    const node = joiningNode(member);
    const request: ChangeRequest =
      order.kind === 'add' ? { kind: 'add', node } : { kind: 'replace', node: order.node, by: node };
    const refusal = this.#tooOld(member, candidate) ?? this.#clash(member);
    return refusal ?? { request, options: { addresses: this.#addresses(), freeBytes } };
  }

  #tooOld({ node }: ListedMember, release: Release): Refused | undefined {
    const { topology } = this.#parts.view;
    const { allowsCollections, formatNumber } = topology;
    if (
      (formatNumber >= LAYOUT_CHANGE_FORMAT || nextMemberShards(topology)) &&
      release.features?.includes(LAYOUT_CHANGES) !== true
    )
      return { refused: 'invalid', message: `${node} runs an older release than this ring needs: upgrade it first` };
    return allowsCollections === true ? refusalOfRelease(node, release) : undefined;
  }

  /** Returns the reason why a new member cannot use this address, if there is one. */
  #clash(address: MemberAddress): Refused | undefined {
    const places = Object.entries(this.#parts.roll.addresses.all);
    const [name, place] = places.find(([, other]) => sharesPort(other, address)) ?? [];
    if (place !== undefined) {
      const cure = `If it lost its disk, start it with --node ${name} and --join to rebuild it. Run "torc moves" to see the membership changes in progress`;
      return { refused: 'invalid', message: `${addressText(place)} is the address of the member ${name}. ${cure}` };
    }
    if (places.length < MAX_MEMBERS) return undefined;
    return { refused: 'invalid', message: `a ring has at most ${MAX_MEMBERS} members: remove one first` };
  }

  #isMember(name: string): boolean {
    return this.#parts.ring.members.some(({ id }) => id === name);
  }

  #addresses(): Record<string, string> {
    const places = Object.entries(this.#parts.roll.addresses.all);
    return Object.fromEntries(places.map(([name, place]) => [name, addressText(place)]));
  }
}
