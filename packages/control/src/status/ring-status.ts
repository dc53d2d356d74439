/**
 * One member's view of the cluster, as plain data. The field names are public, and some use older terms: `seats` are
 * replicas, `filling` is rebuilding, `exchanges` are catch-ups, and `standing` is the recovery status.
 */
import { PROTOCOL } from '@torc/base/protocol';
import { ELECTION_CAUSES } from '@torc/cluster/replication/election/election-cause';
import { type DcOutOfServiceState, outOfServiceDcs, quiescedMembersOf } from '@torc/cluster/topology/out-of-service';
import type { Member as TopologyMember } from '@torc/cluster/topology/topology';
import type { Topology } from '@torc/cluster/topology/topology';
import type { ContendedKey } from '@torc/ring/transactions/lock-contention';
import type { SavedWrites } from '@torc/ring/lost-writes/lost-writes-file';
import { type DataLoss, dataLossOf } from '@torc/ring/membership/data-loss';
import { type RestoreRecord, restoreRecordOf } from '@torc/ring/membership/restore-record';
import type { GossipStatus } from '@torc/ring/membership/gossip-host';
import type { RingMember } from '../member.ts';
import { contendedKeysOf, type CrossSlotStatus, crossSlotStatus, hasCrossSlotActivity } from './cross-slot-status.ts';
import { type ShardingLayoutStatus, shardingLayoutStatus } from './database-status.ts';
import { type FailureDomainReport, failureDomainReport } from './failure-domain-status.ts';
import { type WaitingHints, waitingHints } from './hint-status.ts';
import { type UnmetLevel, unmetLevels } from './level-status.ts';
import { type RelayedLink, relayedLinks, unreachableLeaders } from './link-status.ts';
import { type MoveStatus, moveStatus } from './move-status.ts';
import { type PendingSettings, pendingSettings } from './pending-settings.ts';

export interface MemberStatus {
  readonly node: string;
  readonly actor: number;
  readonly host: string;
  readonly rack: string;
  readonly dc: string;
  readonly weight: number;
  readonly state: TopologyMember['state'];
  /** Whether the reporting node can reach this member. */
  readonly isUp: boolean;
  /** Present while the member is quiesced: the end time, in ms since 1970. */
  readonly quiescedUntilMs?: number;
  /** Present while the member's data centre is out of service. */
  readonly dcState?: DcOutOfServiceState;
  /** The member's state according to gossip. */
  readonly gossip: GossipStatus;
  /**
   * `seats` is the number of replicas that the member holds. `firstSeats` counts those for which it is the preferred
   * leader, and `fillingSeats` those that are being rebuilt.
   */
  readonly seats: number;
  readonly firstSeats: number;
  readonly fillingSeats: number;
}

export interface PlacementClassStatus {
  readonly name: string;
  /** The replication factor. */
  readonly copies: number;
  /**
   * For each partition, the ids of the nodes that hold its replicas, in order of preference. The id is negated if that
   * node's replica is being rebuilt.
   */
  readonly seats: readonly (readonly number[])[];
  /** The node id of each partition's last known leader, or 0. */
  readonly leaders: readonly number[];
}

export interface LeaderStatus {
  readonly leads: number;
  readonly follows: number;
  /** The number of local replicas with no known leader. */
  readonly leaderless: number;
  /** By follower name, the number of partitions led here in which the follower is not caught up. */
  readonly behind: Readonly<Record<string, number>>;
  /** By follower name, a lower bound on the writes that it has missed. */
  readonly missed: Readonly<Record<string, number>>;
  /** By follower name, the number of partitions in which a comparison found a difference. */
  readonly differing: Readonly<Record<string, number>>;
  /**
   * Sequence numbers of this node's replication appends. `last` is the newest append, and `replicated` is the newest
   * that all caught-up followers have.
   */
  readonly frames: { readonly last: number; readonly replicated: number };
  /** The number of times that this node has become leader of a partition since it started. */
  readonly terms: number;
  /** The elections that this node has started, by cause, including those that it lost. */
  readonly elections: Readonly<Record<string, number>>;
  /** The number of hinted writes that this node holds until a leader has committed them. */
  readonly hints: number;
  /** The number of commands since startup that fell back to being served without a leader. */
  readonly sloppyCommands: number;
}

export interface RingStatus {
  readonly clusterId: string;
  readonly epoch: number;
  readonly node: string;
  readonly actor: number;
  /**
   * Whether this node can trust its disk: `new` (not yet confirmed by peers), `sound`, or `suspect` (may have lost
   * data).
   */
  readonly standing: string;
  /** The number of partitions that sharded databases are divided into. */
  readonly partitions: number;
  readonly members: readonly MemberStatus[];
  readonly classes: readonly PlacementClassStatus[];
  /** Catch-ups of this node's replicas since it started, by outcome. */
  readonly exchanges: Readonly<Record<string, number>>;
  /** This node's replication status. */
  readonly leaders: LeaderStatus;
  /** The hinted writes that this node holds. */
  readonly hints: readonly WaitingHints[];
  /** Tombstones older than this time (ms since 1970) may be purged. 0 means that none may. */
  readonly horizonMs: number;
  readonly moves: MoveStatus;
  /** The failures that the ring survives. */
  readonly failureDomains: FailureDomainReport;
  /** The layouts of the databases. */
  readonly databases: ShardingLayoutStatus;
  /** Absent if the node has nothing to report. */
  readonly crossSlot?: CrossSlotStatus;
  /** At most one for each sharded database. Absent if there are none. */
  readonly contendedKeys?: readonly ContendedKey[];
  /** The default consistency levels that this node cannot meet. */
  readonly unmetLevels: readonly UnmetLevel[];
  /** The settings that members have not confirmed to this node. */
  readonly pendingSettings: readonly PendingSettings[];
  /** The node's protocol number. */
  readonly protocol: number;
  /** The members that this node refuses because of their release. Absent if there are none. */
  readonly refusedPeers?: readonly { readonly node: string; readonly protocol: number }[];
  /** This node's connections that other members relay. Absent if there are none. */
  readonly relayedLinks?: readonly RelayedLink[];
  /** The leaders that run, but that this node cannot reach by any route. Absent if there are none. */
  readonly unreachableLeaders?: readonly string[];
  /** The checkpoints with the keys of false rings, relative to the data directory. Absent if there are none. */
  readonly falseRings?: readonly string[];
  /** Present from the loss of a partition's only replica until the operator accepts it. */
  readonly dataLoss?: DataLoss;
  /** Present if the member was restored from a copy of its directory. */
  readonly restored?: RestoreRecord;
  /** Present from the saving of writes that the ring has lost until the operator accepts the loss. */
  readonly lostWrites?: SavedWrites;
  /** The same for writes that may never have been acknowledged, or may not be lost. */
  readonly uncertainWrites?: SavedWrites;
  /** The epoch that has replaced two different topologies of one epoch. Present for a day. */
  readonly joinedEpoch?: number;
}

export function ringStatus(member: RingMember): RingStatus {
  const { leaders, recoveryStatus, ring, router } = member;
  const { clusterId, epoch, classes, partitionBits } = ring.topology;
  const leadersOf = (placementClass: string, partitions: number): readonly number[] => {
    const first = leaders.partitions.numberAt(placementClass, 0);
    if (first === undefined) return [];
    return Array.from({ length: partitions }, (_, partition) => router.leaderOf(first + partition) ?? 0);
  };
  const crossSlot = crossSlotStatus(member);
  const contendedKeys = contendedKeysOf(member);
  const refusedPeers = Array.from(member.peers.incompatible, ([actor, protocol]) => ({
    node: ring.nameOf(actor),
    protocol,
  }));
  const [relayed, unreachable] = [relayedLinks(member), unreachableLeaders(member)];
  const falseRings = member.falseRing.checkpoints;
  const dataLoss = dataLossOf(member.node.engine);
  const restored = restoreRecordOf(member.node.engine);
  return {
    clusterId,
    epoch,
    node: ring.member(ring.actor)?.id ?? '',
    actor: ring.actor,
    standing: recoveryStatus.state,
    partitions: 2 ** partitionBits,
    members: withServiceStates(member, memberStatuses(member)),
    classes: classes.map(({ name, replicaCount, placements: placed }) => {
      const seats = placed.map((one) => one.replicas.map(({ actor, rebuilding }) => (rebuilding ? -actor : actor)));
      return { name, copies: replicaCount, seats, leaders: leadersOf(name, placed.length) };
    }),
    exchanges: Object.fromEntries(leaders.counts.catchUps),
    leaders: leaderStatus(member),
    hints: waitingHints(member),
    horizonMs: member.horizon.purgesBeforeMs,
    moves: moveStatus(member),
    failureDomains: failureDomainReport(member),
    databases: shardingLayoutStatus(member),
    ...(hasCrossSlotActivity(crossSlot) && { crossSlot }),
    ...(contendedKeys.length > 0 && { contendedKeys }),
    unmetLevels: unmetLevels(member),
    pendingSettings: pendingSettings(member),
    protocol: PROTOCOL,
    ...(refusedPeers.length > 0 && { refusedPeers }),
    ...(relayed.length > 0 && { relayedLinks: relayed }),
    ...(unreachable.length > 0 && { unreachableLeaders: unreachable }),
    ...(falseRings.length > 0 && { falseRings }),
    ...(dataLoss && { dataLoss }),
    ...(restored && { restored }),
    ...(member.lostWrites.saved && { lostWrites: member.lostWrites.saved }),
    ...(member.uncertainWrites.saved && { uncertainWrites: member.uncertainWrites.saved }),
    ...(member.forks.joinedEpoch !== undefined && { joinedEpoch: member.forks.joinedEpoch }),
  };
}

/** Adds to each member whether it is quiesced, and whether its data centre is out of service. */
function withServiceStates({ node, ring }: RingMember, members: readonly MemberStatus[]): MemberStatus[] {
  const [quiesced, dcsOut] = [quiescedMembersOf(ring.topology, node.wallMs()), outOfServiceDcs(ring.topology)];
  return members.map((status) => {
    const [quiescedUntilMs, dcState] = [quiesced.get(status.actor), dcsOut.get(status.dc)];
    return { ...status, ...(quiescedUntilMs !== undefined && { quiescedUntilMs }), ...(dcState && { dcState }) };
  });
}

export function leaderStatus({ leaders, ring, router }: RingMember): LeaderStatus {
  const { antiEntropy, hintCount, overview } = leaders;
  const { behind, follows, appends, leaderless, leads, missed } = overview;
  const named = (counts: ReadonlyMap<number, number>): Record<string, number> =>
    Object.fromEntries([...counts].map(([actor, count]) => [ring.nameOf(actor), count]));
  return {
    leads,
    follows,
    leaderless,
    behind: named(behind),
    missed: named(missed),
    differing: named(antiEntropy.differences.counts),
    frames: appends,
    terms: leaders.counts.terms,
    elections: Object.fromEntries(ELECTION_CAUSES.map((cause) => [cause, leaders.counts.elections.get(cause) ?? 0])),
    hints: hintCount,
    sloppyCommands: router.sloppyCommands,
  };
}

/** Returns the status of each member. It runs at every metrics scrape, so it iterates over the placements only once. */
export function memberStatuses({ gossip, ring, peers }: Pick<RingMember, 'gossip' | 'ring' | 'peers'>): MemberStatus[] {
  const { members } = ring.topology;
  const held = replicaCountsOf(ring.topology);
  return members.map(({ id, actor, host, rack, dc, weight, state }) => ({
    node: id,
    actor,
    host,
    rack,
    dc,
    weight,
    state,
    isUp: actor === ring.actor || !peers.isDown(actor),
    gossip: gossip.statusOf(actor),
    ...(held.get(actor) ?? { seats: 0, firstSeats: 0, fillingSeats: 0 }),
  }));
}

export interface ReplicationBacklogCounts {
  /** Followers of this node's partitions that are not caught up, counted once for each partition. */
  readonly behind: number;
  /** Local replicas with no known leader. */
  readonly leaderless: number;
  readonly hints: number;
}

/**
 * Counts the replication work that is outstanding on this node: lagging followers, replicas without a leader, and
 * undelivered hints. `torc converge` waits until these counts are zero.
 */
export function replicationBacklogCountsOf({ behind, leaderless, hints }: LeaderStatus): ReplicationBacklogCounts {
  return { behind: Object.values(behind).reduce((sum, count) => sum + count, 0), leaderless, hints };
}

type ReplicaCounts = ReadonlyMap<number, Pick<MemberStatus, 'seats' | 'firstSeats' | 'fillingSeats'>>;

/**
 * Caches the replica counts per member for each topology. Counting visits every partition, and the event log asks for
 * the counts several times a second.
 */
const replicaCounts = new WeakMap<Topology, ReplicaCounts>();

function replicaCountsOf(topology: Topology): ReplicaCounts {
  const known = replicaCounts.get(topology);
  if (known !== undefined) return known;
  const { members, classes } = topology;
  const held = new Map(members.map(({ actor }) => [actor, { seats: 0, firstSeats: 0, fillingSeats: 0 }]));
  for (const { placements } of classes) {
    for (const { replicas } of placements) {
      for (const [i, { actor, rebuilding }] of replicas.entries()) {
        const counts = held.get(actor);
        if (counts === undefined) continue;
        counts.seats += 1;
        if (i === 0) counts.firstSeats += 1;
        if (rebuilding) counts.fillingSeats += 1;
      }
    }
  }
  replicaCounts.set(topology, held);
  return held;
}
