/**
 * The topology lists the cluster's members and the replicas that each holds. It is immutable plain data: an edit
 * creates a new topology with the next version number (epoch).
 *
 * 1. All lists have a fixed order. Members and voters are sorted by numeric id (`actor`), and databases (`buckets`) by
 *    number. `classes` lists the groups of databases that share replication settings, and is sorted by name. Replicas
 *    are in order of preference.
 * 2. A partition's replicas are on distinct hosts, unless a replica is moving between two members on the same host.
 * 3. Numeric ids are never reused: `nextActor` is higher than every id that was ever assigned.
 * 4. Each partition's replica configuration has a version (`PartitionPlacement.number`). It increases whenever the
 *    replicas, their order or their voting status change, and whenever a replica's disk is lost. It never decreases,
 *    even when partitions split.
 *
 * `validation.ts` validates a topology.
 */
import { partitionOf } from '@torc/base/position';
import type { ConflictRule } from '@torc/base/record/visibility';
import type { MemberChange } from './member-change.ts';

/**
 * A `joining` member may not hold replicas yet. A `leaving` one gets no new replicas, and keeps its own until they have
 * moved.
 */
export type MemberState = 'joining' | 'active' | 'leaving';

export interface Member {
  /** The node's unique name. */
  readonly id: string;
  /** A number that is assigned when the node joins and is never reused: u32, at least 1. */
  readonly actor: number;
  readonly host: string;
  /** Rack names are scoped to their data centre. */
  readonly rack: string;
  readonly dc: string;
  /** The member's relative share of the data, as an integer. With 0 it holds none. */
  readonly weight: number;
  readonly state: MemberState;
  /**
   * The address at which peers reach the member; only the server interprets it. If it is absent, peers must learn the
   * address from outside the topology.
   */
  readonly address?: string;
}

/** One replica of a partition. */
export interface PlacedReplica {
  /** The numeric id of the member that holds the replica. */
  readonly actor: number;
  /** Whether the replica may be incomplete and is being rebuilt. */
  readonly rebuilding: boolean;
  /**
   * Whether the replica counts towards majorities. A newly added replica counts once it is complete. One that is
   * rebuilt after data loss counts throughout, because acknowledged writes may depend on it.
   */
  readonly counted: boolean;
  /**
   * Set on a complete replica when the partition loses other replicas because their data centre is fenced (removed from
   * service at once). While the flag is set, an election needs every vote. The flag is cleared once a leader has served
   * the partition.
   */
  readonly survivor?: true;
}

export interface PartitionPlacement {
  /** The version of this replica configuration; 0 if the partition never had replicas. */
  readonly number: number;
  /** The replicas in preference order. The first one that is caught up should lead. */
  readonly replicas: readonly PlacedReplica[];
}

/** Whether the next leader needs the votes of all voting replicas, as is the case after a data centre was fenced. */
export function needsUnanimousVote({ replicas }: PartitionPlacement): boolean {
  return replicas.some(({ survivor }) => survivor === true);
}

export interface DcReplicaCount {
  readonly dc: string;
  readonly replicaCount: number;
}

export const DEFAULT_PLACEMENT_CLASS = 'default';

/**
 * The placement class of the unsharded databases. Its partitions are not hash ranges: partition `n` holds all keys of
 * database `n`, or none if that database is sharded. See `docs/internals/databases.md`.
 */
export const UNSHARDED_PLACEMENT_CLASS = 'unsharded';
/** The number of partitions of `UNSHARDED_PLACEMENT_CLASS`: one for each database that Redis clients can select. */
export const UNSHARDED_PARTITION_COUNT = 16;

export function partitionCountOf({ partitionBits }: Pick<Topology, 'partitionBits'>, placementClass: string): number {
  return placementClass === UNSHARDED_PLACEMENT_CLASS ? UNSHARDED_PARTITION_COUNT : 2 ** partitionBits;
}

/** Returns the index, within the database's placement class, of the partition that holds a ring position. */
export function partitionIndexAtRingPosition({ partitionBits }: Topology, bucket: Bucket, position: number): number {
  return bucket.placementClass === UNSHARDED_PLACEMENT_CLASS ? bucket.db : partitionOf(position, partitionBits);
}

/** The replication settings that a group of databases shares: the number of replicas, and their data centres. */
export interface PlacementClass {
  readonly name: string;
  /** The replication factor (Dynamo's N). */
  readonly replicaCount: number;
  /**
   * Replicas per data centre, sorted by name and adding up to `replicaCount`. If empty, replicas are spread over all
   * data centres.
   */
  readonly replicaCountByDc: readonly DcReplicaCount[];
}

export interface PlacementClassWithReplicas extends PlacementClass {
  /** The current placement of each partition. */
  readonly placements: readonly PartitionPlacement[];
  /**
   * For each partition, the ids of the nodes that should eventually hold its replicas, in preference order. Absent if
   * `formatNumber` is below `MIN_FORMAT_FOR_MEMBER_CHANGES`.
   */
  readonly homes?: readonly (readonly number[])[];
}

export interface Bucket {
  readonly name: string;
  /** The Redis database number, which also prefixes every stored key: u16. */
  readonly db: number;
  readonly conflict: ConflictRule;
  readonly placementClass: string;
}

/** An entry in the topology's history. */
export interface TopologyHistoryEntry {
  /** The epoch of the topology that this change produced. */
  readonly epoch: number;
  /** The wall-clock time on the member that proposed the change. */
  readonly wallMs: number;
  /** The name of the member that proposed the change. */
  readonly by: string;
  /** Human-readable text in printable ASCII. */
  readonly text: string;
}

export interface Label {
  readonly key: string;
  /** The label's value. It may contain only printable ASCII characters. */
  readonly value: string;
}

export interface Topology {
  /** Identifies the cluster, so that a node cannot join the wrong one. */
  readonly clusterId: string;
  /**
   * The version of the data formats that all members have agreed to write. In a rolling upgrade, a newer format is not
   * written until this number is raised. A u16, at least 1.
   */
  readonly formatNumber: number;
  /** The topology's version: 1 at bootstrap, incremented by each edit. */
  readonly epoch: number;
  /** The keys of sharded databases are divided among 2^`partitionBits` partitions. */
  readonly partitionBits: number;
  readonly nextActor: number;
  readonly members: readonly Member[];
  /** The numeric ids of the members that vote on the next topology. */
  readonly voters: readonly number[];
  readonly classes: readonly PlacementClassWithReplicas[];
  readonly buckets: readonly Bucket[];
  /**
   * Recent topology changes, oldest first. Absent if there are none, or if `formatNumber` is below
   * `MIN_FORMAT_FOR_TOPOLOGY_VOTING`.
   */
  readonly history?: readonly TopologyHistoryEntry[];
  /**
   * The unfinished and the recently finished membership changes, sorted by id. Absent if `formatNumber` is below
   * `MIN_FORMAT_FOR_MEMBER_CHANGES`.
   */
  readonly changes?: readonly MemberChange[];
  /** Ring-wide settings, sorted by key. Absent if `formatNumber` is below `MIN_FORMAT_FOR_MEMBER_CHANGES`. */
  readonly labels?: readonly Label[];
  /** Set for good once every member can store collections. Older releases cannot decode such a topology. */
  readonly allowsCollections?: true;
}

/**
 * The first value of `Topology.formatNumber` in which each topology change is agreed by a vote. With lower values, the
 * first voting member decides alone.
 */
export const MIN_FORMAT_FOR_TOPOLOGY_VOTING = 2;

export function usesTopologyVoting({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= MIN_FORMAT_FOR_TOPOLOGY_VOTING;
}

/**
 * The first version of the topology format that allows replicas to move between nodes.
 *
 * A cluster upgrades to this version only when two conditions hold. Every member supports moves. No member still holds
 * data from an old release with leaderless replication, which a move must not drop. The version thus records in the
 * topology that both conditions were met, so they need not be checked with a member that is down.
 */
export const MIN_FORMAT_FOR_REPLICA_MOVES = 3;

/**
 * The first value of `Topology.formatNumber` that allows membership changes. From this value on, the topology also
 * stores member addresses, each partition's target replicas, and ring-wide settings (labels).
 */
export const MIN_FORMAT_FOR_MEMBER_CHANGES = 4;

export function allowsMembershipChanges({ formatNumber }: Pick<Topology, 'formatNumber'>): boolean {
  return formatNumber >= MIN_FORMAT_FOR_MEMBER_CHANGES;
}

/** The first value of `Topology.formatNumber` that allows unsharded databases. */
export const MIN_FORMAT_FOR_UNSHARDED_DBS = 5;

/** The first value of `Topology.formatNumber` in which a database with data may change its layout. */
export const MIN_FORMAT_FOR_SHARDING_LAYOUT_CHANGES = 6;

/** The first value of `Topology.formatNumber` in which the replication factor may change. */
export const MIN_FORMAT_FOR_REPLICATION_CHANGES = 7;

/** The first value of `Topology.formatNumber` in which a ring may store intents and commit records. */
export const MIN_FORMAT_FOR_TRANSACTIONS = 8;

/** The value of `Topology.formatNumber` to which every ring rises. It also allows change feeds. */
export const NEWEST_FORMAT_NUMBER = 9;

/** Thrown for an invalid topology or edit. Nothing was changed. */
export class TopologyError extends Error {
  override readonly name = 'TopologyError';
}

/**
 * Prefixes a message with the name of a placement class: a group of databases with the same replication settings. Users
 * never see the name of the default group, so it adds no prefix.
 */
export function prefixMessageWithPlacementClass(name: string, text: string): string {
  if (name === UNSHARDED_PLACEMENT_CLASS) return `unsharded databases: ${text}`;
  return name === DEFAULT_PLACEMENT_CLASS ? text : `class ${name}: ${text}`;
}

export function memberOf(topology: Topology, actor: number): Member | undefined {
  return topology.members.find((member) => member.actor === actor);
}

export function memberNamed(topology: Topology, id: string): Member | undefined {
  return topology.members.find((member) => member.id === id);
}

/** Whether the member has a replica of any partition, voting or not. */
export function holdsReplicas({ classes }: Topology, actor: number): boolean {
  return classes.some(({ placements }) =>
    placements.some(({ replicas }) => replicas.some((replica) => replica.actor === actor)),
  );
}

export function placementClassNamed(topology: Topology, name: string): PlacementClassWithReplicas {
  const found = topology.classes.find((placed) => placed.name === name);
  if (found === undefined)
    throw new TopologyError(`there is no placement class "${name}" (a replication group of databases) in the topology`);
  return found;
}
