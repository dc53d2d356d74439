/**
 * Handles membership changes on a ring member: operator requests and join requests.
 *
 * 1. A node is added only after it has authenticated on the peer port, and on its own request only if `mayJoin` allows
 *    it.
 * 2. Every change writes the addresses of all members into the topology, so an admitted node needs no member list.
 */
import type { MemberAddress } from '@torc/base/address';
import { withDurationEstimate, type ChangePlanWithDuration } from '@torc/commands/admin/ring/duration-estimate';
import {
  additionOf,
  type MembershipChangeOptions,
  type MemberChangeRequest,
  type RefusedTopologyChange,
  type StartedMembershipChange,
} from '@torc/ring/membership/change-results';
import { minProtocolOf } from '@torc/ring/peers/peer-protocols';
import type { RingApi } from '@torc/control/ring-api';
import type { RingView } from '@torc/ring/membership/ring-view';
import { isDefaultReplicationFactor, replicationFactorOf } from '@torc/ring/membership/initial-replicas';
import type { PeerDialer } from '../peer-auth/peer-dialer.ts';
import { havePortConflict } from './bootstrap-registry.ts';
import {
  joinAdmittedAnswer,
  joinAnswerWithMemberList,
  redirectToPeerPortError,
  type JoinAnswer,
  JoinRefusal,
} from './join-answer.ts';
import {
  fetchJoinCandidatesOrRefusal,
  hostLabelNotes,
  type MembershipChangeHandler,
  type MembershipChangeCommand,
  joinRefusalIfLevelTooHigh,
  joinRefusalIfIncompatible,
  soleFounderNote,
} from './membership-change-handler.ts';
import { addressText } from '../settings/node-address.ts';
import { type PeerListEntry, MAX_MEMBERS } from '../settings/peer-list.ts';
import type { JoinCandidate, JoinerDescription } from './peer-requests.ts';
import { joinSettingNotes, type RingSettingsSource, shardableDatabasesOf } from './setting-differences.ts';
import type { MemberAddressExchange } from './address-exchange.ts';
import { allMembersHaveAddresses, toJoiningNode } from './topology-members.ts';

export interface RingMembershipHandlerDeps {
  readonly ring: RingApi;
  readonly view: RingView;
  readonly addressExchange: MemberAddressExchange;
  readonly dialer: PeerDialer;
  /** The ring's founding members, as given to this node at startup. */
  readonly founders: readonly PeerListEntry[];
  /** Whether a node with this name may join on its own request. */
  readonly mayJoin: (node: string) => boolean;
  readonly settings: RingSettingsSource;
}

interface ResolvedChange {
  readonly request: MemberChangeRequest;
  readonly options: MembershipChangeOptions;
}

const ALREADY_RING: RefusedTopologyChange = {
  refused: 'invalid',
  message:
    '--replicas and --unsharded apply only when a standalone node becomes a ring: use torc replicas, --sharded or torc db unshard instead',
};

export class RingMembershipHandler implements MembershipChangeHandler {
  readonly #deps: RingMembershipHandlerDeps;

  constructor(deps: RingMembershipHandlerDeps) {
    this.#deps = deps;
  }

  async plan(order: MembershipChangeCommand): Promise<ChangePlanWithDuration | RefusedTopologyChange> {
    const { growth } = this.#deps.ring;
    const asked = await this.#resolve(order);
    const plan = 'refused' in asked ? asked : await growth.plan(asked.request, asked.options);
    return 'refused' in plan ? plan : withDurationEstimate(plan, growth.list());
  }

  async apply(order: MembershipChangeCommand): Promise<StartedMembershipChange | RefusedTopologyChange> {
    const asked = await this.#resolve(order);
    return 'refused' in asked ? asked : this.#deps.ring.growth.apply(asked.request, asked.options);
  }

  /**
   * Answers the join request of a node that is already a member but has restarted with an empty data directory. Throws
   * a `JoinRefusal` if the request is rejected, for example because the node is not a member. A node with `--zone`
   * may return in another rack, which it records after its start.
   */
  answerJoin(asker: PeerListEntry, description?: JoinerDescription): JoinAnswer {
    const { ring, view, addressExchange, founders } = this.#deps;
    const { addresses, members } = addressExchange;
    const isListEnough =
      !allMembersHaveAddresses(view.topology) &&
      ring.databases.isAlwaysSharded &&
      isDefaultReplicationFactor(replicationFactorOf(view.topology));
    const list = isListEnough ? founders : members;
    const { rack } = list.find(({ node }) => node === asker.node) ?? asker;
    // Only a request on the peer port has a description.
    if (!this.#isMember(asker.node) || (rack !== asker.rack && description === undefined))
      throw redirectToPeerPortError(asker.node, addresses.of(ring.nameOf(ring.actor))?.peerPort ?? 0);
    const mayReturn = addresses.mayRejoin(asker.node, asker, ring.monotonicMs());
    const hasZone = description?.settings?.zone !== undefined;
    const answer = joinAnswerWithMemberList(list, hasZone ? { ...asker, rack } : asker, mayReturn);
    if (isListEnough) return answer;
    if (allMembersHaveAddresses(view.topology)) return joinAdmittedAnswer(view.bytes);
    // The member list lacks the layouts or the replication factor, so the asker needs the topology, with addresses.
    void ring.growth.storeAddresses({ addresses: this.#addresses() });
    return { state: 'waiting', here: 0, expected: 0, ask: [], why: "the ring is storing its members' addresses" };
  }

  /**
   * Answers a join request from a member or a new node. A new node asks to be added to the ring by sending its free
   * disk space, `freeBytes`. Without that value it is rejected.
   */
  async admit(
    asker: PeerListEntry,
    freeBytes: number | undefined,
    description: JoinerDescription,
  ): Promise<JoinAnswer> {
    if (this.#isMember(asker.node)) return this.answerJoin(asker, description);
    if (freeBytes === undefined)
      throw new JoinRefusal(
        'refused',
        `${asker.node} is not a member and has not been added to the ring with "torc add"`,
      );
    const incompatible = joinRefusalIfIncompatible(asker.node, description);
    if (incompatible !== undefined) throw new JoinRefusal('refused', incompatible.message);
    if (!this.#deps.mayJoin(asker.node)) return this.#waitForAdd(asker);
    const joiners = [{ ...description, member: asker, freeBytes }];
    const options = this.#joinOptions(joiners);
    const refusal = this.#refusalIfIncompatible(joiners) ?? this.#addressConflict([asker]);
    const outcome = refusal ?? (await this.#deps.ring.growth.admit(toJoiningNode(asker), options));
    if (!('refused' in outcome)) return joinAdmittedAnswer(outcome.topology);
    throw new JoinRefusal(outcome.refused === 'unavailable' ? 'tryagain' : 'refused', outcome.message);
  }

  /**
   * Builds the reply that tells a joining node to wait until it is explicitly added. The reply lists the other members'
   * addresses, so that the node can try them too. A node that an autoscaler started needs this, because only the member
   * that runs the autoscaler will admit it.
   */
  #waitForAdd(asker: PeerListEntry): JoinAnswer {
    const why = `the ring accepts only nodes that are added explicitly: run torc add ${addressText(asker)}`;
    return { state: 'waiting', here: 0, expected: 0, ask: Object.values(this.#addresses()), why };
  }

  async #resolve(order: MembershipChangeCommand): Promise<ResolvedChange | RefusedTopologyChange> {
    if (!('at' in order)) return { request: order, options: { addresses: this.#addresses() } };
    if (order.kind === 'add' && (order.pins?.replicas ?? order.pins?.unsharded) !== undefined) return ALREADY_RING;
    const addresses = order.kind === 'add' ? order.at : [order.at];
    const joiners =
      this.#addressConflict(addresses) ?? (await fetchJoinCandidatesOrRefusal(this.#deps.dialer, addresses));
    if ('refused' in joiners) return joiners;
    const members = joiners.map(({ member }) => member);
    const addition = additionOf(members.map(toJoiningNode));
    const request: MemberChangeRequest =
      order.kind === 'add' ? addition : { kind: 'replace', node: order.node, by: addition.node };
    const refusal = this.#refusalIfIncompatible(joiners) ?? this.#addressConflict(members);
    if (refusal !== undefined) return refusal;
    if (order.kind === 'replace') return { request, options: this.#joinOptions(joiners, order.node) };
    const shards = order.pins?.sharded;
    // An operator's list is complete, so the new nodes' permissions add nothing to it.
    const sharding = shards && { shards, mayShard: [], forcesSharding: order.forcesSharding };
    return { request, options: { ...this.#joinOptions(joiners), ...sharding } };
  }

  #joinOptions(joiners: readonly JoinCandidate[], replaced?: string): MembershipChangeOptions {
    const { addressExchange, founders, settings } = this.#deps;
    const soleFounders = founders.length === 1 ? founders.filter((founder) => this.#isMember(founder.node)) : [];
    const staying = addressExchange.members.filter(({ node }) => node !== replaced);
    const all = [...staying, ...joiners.map(({ member }) => member)];
    const details = joiners.map(({ member, freeBytes, settings: own = {} }) => {
      const notes = [...joinSettingNotes(member.node, own, settings), ...hostLabelNotes(member, all)];
      return [member.node, { freeBytes, notes }] as const;
    });
    return {
      addresses: this.#addresses(),
      joiners: new Map(details),
      notes: soleFounders.map((founder) => soleFounderNote(founder.node)),
      mayShard: joiners.flatMap(({ settings: own = {} }) => shardableDatabasesOf(own)),
      refusalIn: (topology) => this.#refusalIfIncompatible(joiners, topology),
    };
  }

  #refusalIfIncompatible(
    joiners: readonly JoinCandidate[],
    topology = this.#deps.view.topology,
  ): RefusedTopologyChange | undefined {
    for (const joiner of joiners) {
      const refusal =
        joinRefusalIfIncompatible(joiner.member.node, joiner, minProtocolOf(topology)) ??
        joinRefusalIfLevelTooHigh(joiner, replicationFactorOf(topology));
      if (refusal !== undefined) return refusal;
    }
    return undefined;
  }

  /** Returns the reason why the ring cannot gain members at these addresses, if there is one. */
  #addressConflict(addresses: readonly MemberAddress[]): RefusedTopologyChange | undefined {
    const places = Object.entries(this.#deps.addressExchange.addresses.all);
    const [name, place] = places.find(([, other]) => addresses.some((one) => havePortConflict(other, one))) ?? [];
    if (place !== undefined) {
      const remedy = `If it lost its disk, start it with --node ${name} and --join to rebuild it. Run "torc moves" to see the membership changes in progress`;
      return { refused: 'invalid', message: `${addressText(place)} is the address of the member ${name}. ${remedy}` };
    }
    const vacancies = MAX_MEMBERS - places.length;
    if (addresses.length <= vacancies) return undefined;
    const remedy = vacancies > 0 ? `add at most ${vacancies} more` : 'remove one first';
    return { refused: 'invalid', message: `a ring has at most ${MAX_MEMBERS} members: ${remedy}` };
  }

  #isMember(name: string): boolean {
    return this.#deps.ring.members.some(({ id }) => id === name);
  }

  #addresses(): Record<string, string> {
    const places = Object.entries(this.#deps.addressExchange.addresses.all);
    return Object.fromEntries(places.map(([name, place]) => [name, addressText(place)]));
  }
}
