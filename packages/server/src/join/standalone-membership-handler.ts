/**
 * Handles membership changes on a standalone node. The node converts itself into a one-member ring when another node is
 * first added. The conversion is irreversible, so the request is fully validated beforehand. It leaves every database
 * unsharded: sharding is part of the addition, and does not happen if that fails.
 */
import type { MemberAddress } from '@torc/base/address';
import { withDurationEstimate, type ChangePlanWithDuration } from '@torc/commands/admin/ring/duration-estimate';
import { wasMember } from '@torc/ring/replication/replica-store/state-records';
import { layoutNotesOf } from '@torc/control/layout/addition-sharding';
import { planAddingNodesToStandalone } from '@torc/control/moves/first-addition';
import type {
  MemberChangePlan,
  RefusedTopologyChange,
  StartedMembershipChange,
} from '@torc/ring/membership/change-results';
import { usageWithoutKeys } from '@torc/node/usage/multi-slot-usage-record';
import { multiSlotUsageWarnings } from '@torc/node/usage/multi-slot-usage-warnings';
import type { NewRingChoices } from '@torc/ring/membership/initial-sharding-layouts';
import { DEFAULT_PARTITION_COUNT, UNSHARDED_PARTITION_COUNT } from '@torc/ring/membership/first-topology';
import type { TorcNode } from '@torc/node/node';
import {
  DEFAULT_REPLICAS,
  formatReplicationFactor,
  type ReplicationFactor,
  unknownDcProblem,
} from '@torc/ring/membership/initial-replicas';
import { PeerDialer } from '../peer-auth/peer-dialer.ts';
import type { PeerCredentials } from '../peer-auth/peer-credentials.ts';
import { databaseListText } from '../settings/database-list.ts';
import { havePortConflict } from './bootstrap-registry.ts';
import {
  fetchJoinCandidatesOrRefusal,
  hostLabelNotes,
  type MembershipChangeHandler,
  type MembershipChangeCommand,
  joinRefusalIfLevelTooHigh,
  joinRefusalIfIncompatible,
  soleFounderNote,
} from './membership-change-handler.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';
import type { JoinCandidate } from './peer-requests.ts';
import { joinSettingNotes, replicaDifferences, type RingSettingsSource } from './setting-differences.ts';
import { toJoiningNode } from './topology-members.ts';

const PARTITION_COUNT = DEFAULT_PARTITION_COUNT + UNSHARDED_PARTITION_COUNT;

interface NewRing {
  readonly unsharded: readonly number[];
  readonly replicas: ReplicationFactor;
}

interface CheckedAddition {
  readonly joiners: readonly JoinCandidate[];
  /** This node's name as a member, and the size of its data. */
  readonly name: string;
  readonly bytes: number;
  readonly plan: MemberChangePlan;
  readonly ring: NewRing;
}

export interface StandaloneMembershipHandlerDeps extends RingSettingsSource {
  readonly credentials: PeerCredentials;
  /** Whether a node may join on its own request, without `torc add`. */
  readonly admitsAny: boolean;
  /** The node's own `--replicas`, which that of `torc add` overrides. */
  readonly replicas: ReplicationFactor | undefined;
  readonly freeBytes: () => number;
  /**
   * Returns the entry that this standalone node would have in a ring's member list. Returns a refusal if the node's
   * settings do not allow it to become a ring member.
   */
  readonly asMember: () => PeerListEntry | RefusedTopologyChange;
  /** Converts the node into a one-member ring, and returns the handler for that ring's membership changes. */
  readonly becomeRing: (settings: NewRing) => Promise<MembershipChangeHandler | RefusedTopologyChange>;
}

/**
 * Maximum attempts to apply a membership change after this node has become a ring. Each attempt waits a few seconds for
 * the new ring to become available.
 */
const MAX_ATTEMPTS = 3;

export class StandaloneMembershipHandler implements MembershipChangeHandler {
  readonly #deps: StandaloneMembershipHandlerDeps;
  #conversion: Promise<MembershipChangeHandler | RefusedTopologyChange> | undefined;

  constructor(deps: StandaloneMembershipHandlerDeps) {
    this.#deps = deps;
  }

  async plan(order: MembershipChangeCommand): Promise<ChangePlanWithDuration | RefusedTopologyChange> {
    if (order.kind !== 'add') return STANDALONE_REFUSAL;
    const checked = await this.#check(order.at, order.pins);
    if ('refused' in checked) return checked;
    const { name, joiners, bytes, plan, ring } = checked;
    const added = joiners.map(({ member }) => member);
    const copiesAll = plan.members.every(({ replicasAfter }) => replicasAfter === PARTITION_COUNT);
    const warnings = [
      ...conversionWarnings(this.#deps.node, plan.shards ?? []),
      ...replicasWarnings(ring.replicas, plan),
      ...joiners.flatMap(({ member, settings = {} }) => [
        ...replicaDifferences(member.node, settings, ring.replicas),
        ...joinSettingNotes(member.node, settings, this.#deps),
        ...hostLabelNotes(member, added),
      ]),
      soleFounderNote(name),
    ];
    const layouts = { shards: plan.shards ?? [], warnings: [...layoutNotesOf(plan), ...warnings] };
    if (!copiesAll) return withDurationEstimate({ ...plan, epoch: 0, ...layouts }, []);
    const replicas = PARTITION_COUNT;
    const after = { replicasAfter: replicas, bytesAfter: bytes };
    const members = [
      { node: name, replicasBefore: replicas, bytesBefore: bytes, ...after, freeBytes: this.#deps.freeBytes() },
      ...joiners.map(({ member: { node }, freeBytes }) => ({
        node,
        replicasBefore: 0,
        bytesBefore: 0,
        ...after,
        freeBytes,
      })),
    ];
    const transfers = added.map(({ node }) => ({ from: name, to: node, replicas, bytes }));
    const totals = { replicas: added.length * replicas, bytes: added.length * bytes };
    const state = { imbalanceBefore: 0, imbalanceAfter: 0, isDead: false, isFullyReplicated: false };
    return withDurationEstimate({ epoch: 0, ...totals, transfers, members, violations: [], ...layouts, ...state }, []);
  }

  async apply(order: MembershipChangeCommand): Promise<StartedMembershipChange | RefusedTopologyChange> {
    if (order.kind !== 'add') return STANDALONE_REFUSAL;
    const ring = await this.#ringFor(order.at, order.pins);
    if ('refused' in ring) return ring;
    const pins = { sharded: this.#databasesToShard(order.pins) };
    for (let attempt = 1; ; attempt += 1) {
      // The plan has warned of the commands that would fail, and it is too late to refuse the conversion.
      const outcome = await ring.apply({ kind: 'add', at: order.at, pins, forcesSharding: true });
      if (!('refused' in outcome)) return outcome;
      if (outcome.refused === 'unavailable' && attempt < MAX_ATTEMPTS) continue;
      return {
        ...outcome,
        message: `${outcome.message}. This node has already been converted into a one-member ring, which cannot be undone`,
      };
    }
  }

  /**
   * Converts this standalone node into a ring, so that the node at address `at` can join it. Returns a refusal if nodes
   * may not join on their own request.
   */
  convertForJoiner(at: MemberAddress): Promise<MembershipChangeHandler | RefusedTopologyChange> {
    return this.#deps.admitsAny ? this.#ringFor([at]) : Promise.resolve(NOT_ADDED);
  }

  /** Converts this node into a ring, if suitable nodes are waiting at all these addresses. */
  async #ringFor(
    at: readonly MemberAddress[],
    pins?: NewRingChoices,
  ): Promise<MembershipChangeHandler | RefusedTopologyChange> {
    const checked = await this.#check(at, pins);
    if ('refused' in checked) return checked;
    this.#conversion ??= this.#deps.becomeRing(checked.ring);
    const ring = await this.#conversion;
    if ('refused' in ring) this.#conversion = undefined;
    return ring;
  }

  async #check(
    at: readonly MemberAddress[],
    pins: NewRingChoices = {},
  ): Promise<CheckedAddition | RefusedTopologyChange> {
    const { node, credentials } = this.#deps;
    if (this.#conversion === undefined && wasMember(node)) return COPIED_DIRECTORY;
    const own = this.#deps.asMember();
    if ('refused' in own) return own;
    const replicas = pins.replicas ?? this.#deps.replicas ?? DEFAULT_REPLICAS;
    const problem = unknownDcProblem([own], replicas);
    if (problem !== undefined) return { refused: 'invalid', message: problem };
    const name = own.node;
    const joiners = await fetchJoinCandidatesOrRefusal(new PeerDialer(name, credentials), at);
    if ('refused' in joiners) return joiners;
    const ring = { unsharded: node.buckets.map(({ db }) => db), replicas };
    for (const joiner of joiners) {
      const refusal =
        joinRefusalIfIncompatible(joiner.member.node, joiner) ??
        joinerRefusal(own, joiner) ??
        joinRefusalIfLevelTooHigh(joiner, replicas);
      if (refusal !== undefined) return refusal;
    }
    const { tableBytes, memtableUsedBytes } = node.figures().engine;
    const bytes = tableBytes + memtableUsedBytes;
    const founder = { ...toJoiningNode(own), storedBytes: bytes, freeBytes: this.#deps.freeBytes() };
    const added = joiners.map(({ member, freeBytes }) => ({ ...toJoiningNode(member), freeBytes }));
    const shards = this.#databasesToShard(pins);
    const plan = await planAddingNodesToStandalone(node, { founder, joiners: added, replicas, shards });
    return 'refused' in plan ? plan : { joiners, name, bytes, plan, ring };
  }

  #databasesToShard({ sharded = [], unsharded }: NewRingChoices = {}): number[] {
    const all = this.#deps.node.buckets.map(({ db }) => db);
    return all.filter((db) => (unsharded === undefined ? sharded.includes(db) : !unsharded.includes(db)));
  }
}

function joinerRefusal(own: PeerListEntry, { member }: JoinCandidate): RefusedTopologyChange | undefined {
  if (member.node === own.node || member.hostLabel === own.node) {
    return {
      refused: 'invalid',
      message: `this node will be named ${own.node}, and the new node uses that name too: give the new node a different --node and --host-label`,
    };
  }
  if (havePortConflict(own, member)) {
    return {
      refused: 'invalid',
      message: `${member.node} advertises the address of this node: correct its --advertise`,
    };
  }
  return undefined;
}

/** Tells the operator what changes for clients when this standalone node becomes a ring. */
function conversionWarnings(node: TorcNode, sharded: readonly number[]): string[] {
  const unsharded = node.buckets.map(({ db }) => db).filter((db) => !sharded.includes(db));
  const affected = sharded.filter((db) => node.uses.of(db).fails !== null);
  const layouts =
    sharded.length === 0
      ? 'Every database stays unsharded, so a transaction or script may use any keys of one database'
      : `Unsharded databases: ${databaseListText(unsharded)}. Sharded databases: ${databaseListText(sharded)}`;
  return [
    `the node permanently becomes a ring member. ${layouts}`,
    'a ring has no SWAPDB, and a MOVE, COPY, transaction or script that spans two databases is slower',
    ...multiSlotUsageWarnings(new Map(sharded.map((db) => [db, usageWithoutKeys(node.uses.of(db))])), node.wallMs()),
    ...(affected.length === 0 ? [] : [`to keep these commands working, do not shard ${databaseListText(affected)}`]),
  ];
}

function replicasWarnings(replicas: ReplicationFactor, { members }: MemberChangePlan): string[] {
  const copies = members.reduce((sum, { replicasAfter }) => sum + replicasAfter, 0) / PARTITION_COUNT;
  if (copies > 2) return [];
  if (copies < 2) return ['each key will have only one replica, and is lost with the disk that holds it'];
  if (members.length > 2) return ['each key will have only two replicas, and needs both for a majority'];
  const remedy =
    replicas.replicaCount > 2
      ? 'add a third to tolerate a failure'
      : `with --replicas ${formatReplicationFactor(replicas)}, a larger ring tolerates no failure either`;
  return [`a ring of two members needs both for a majority: ${remedy}`];
}

const STANDALONE_REFUSAL: RefusedTopologyChange = {
  refused: 'invalid',
  message: 'this is a standalone node: use torc add to add a second member',
};

const NOT_ADDED: RefusedTopologyChange = {
  refused: 'invalid',
  message: 'this node runs with --admit added: start the new node with --standby, and use torc add',
};

const COPIED_DIRECTORY: RefusedTopologyChange = {
  refused: 'invalid',
  message:
    "cannot create a ring from a copy of a member's data directory: start a ring on new directories, and copy the keys with a client",
};
