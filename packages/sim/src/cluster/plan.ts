/**
 * The plan of a cluster run, as plain data: members, workload and faults. A plan survives a round trip through JSON, so
 * a run can be stored, edited by hand, and shrunk.
 *
 * Everything that the plan does not specify is derived from its seed. Each consumer has its own named random stream, so
 * removing one client does not change the random choices of another.
 */
import type { Level } from '@torc/base/consistency-level';
import type { EvictionPolicy } from '@torc/node/eviction/budget';
import type { CollectionType } from './collections/command-generator.ts';
import { FAULT_KINDS, type Fault } from './fault-plan.ts';

/**
 * Version of the JSON format in which simulation plans are saved. Increment it when a code change would make saved
 * plans invalid or change their meaning.
 *
 * A plan of format 2 founds its ring as `torc start` does. Format 1 builds the topology directly, and may give one
 * database its own replica count, which users cannot. It remains so that stored plans and seeds repeat their runs.
 */
export const PLAN_FORMAT = 2;

export interface ClusterPlan {
  readonly format: 1 | typeof PLAN_FORMAT;
  readonly seed: number;
  readonly shape: ClusterShapePlan;
  readonly workload: WorkloadPlan;
  /** The faults to inject, sorted by time. They refer to members by their index in `shape.members`. */
  readonly faults: readonly Fault[];
  /** The mean interval between requests to change the layout of database 0. Absent if there are none. */
  readonly layoutEveryMs?: number;
}

export interface ClusterShapePlan {
  readonly members: readonly MemberPlan[];
  /** The ring has 2^partitionBits partitions. */
  readonly partitionBits: number;
  /** The number of replicas that each partition has in each data centre. */
  readonly copies: readonly { readonly dc: string; readonly copies: number }[];
  /** Whether the ring is given only the sum of `copies`, and spreads the replicas over the data centres itself. */
  readonly isSpread?: boolean;
  /** Format 1 only: the number of replicas per key in a third database, in any data centres. */
  readonly otherCopies?: number;
  /** Whether database 0, which has most of the load, is unsharded. */
  readonly isUnsharded?: boolean;
  /** The network has long delays, and connections break at any time, sometimes at one end only. */
  readonly isCruel?: boolean;
  /**
   * How long tombstones are kept before they may be purged. Default: one hour. With a negative value, a tombstone may
   * be purged even if its timestamp is still in the future according to the nodes' wall clocks.
   */
  readonly tombstoneGraceMs?: number;
  /** How long a member must be down before other members take over its replicas. Default: one minute. */
  readonly spareAfterMs?: number;
  /**
   * Target for the number of partitions per member. Partitions are split until it is reached. If omitted,
   * partitions are never split.
   */
  readonly partitionsPerMember?: number;
}

export interface MemberPlan {
  readonly id: string;
  readonly host: string;
  readonly rack: string;
  readonly dc: string;
}

export interface WorkloadPlan {
  /**
   * Number of keys that are checked as linearizable registers or exact counters. Each database also has other keys, a
   * third as many, which clients access at a mix of consistency levels.
   */
  readonly keys: number;
  readonly pace: RequestTimingPlan;
  /** Further clients, which overfill a cache in a database of its own. */
  readonly eviction?: EvictionWorkloadPlan | undefined;
  /** Whether some requests for those keys are Lua scripts. */
  readonly hasScripts?: boolean;
  readonly clients: readonly ClientPlan[];
  /** Whether scans and the clients of episodes use the default level, as `clients` then do. */
  readonly usesDefaults?: boolean;
  /** Further clients, which use collections. Without this field the run has only strings. */
  readonly collections?: CollectionWorkloadPlan | undefined;
  /** Further clients, which cache what they read. */
  readonly tracking?: TrackingWorkloadPlan | undefined;
  /** Further clients, whose commands cross slots. The pairs of collections are then in different slots too. */
  readonly transactions?: TransactionWorkloadPlan | undefined;
  /** Further clients, which use groups of keys with MSET, MGET and the like, and with simple transactions. */
  readonly keyGroups?: KeyGroupWorkloadPlan | undefined;
  /** Further clients, which fill and flush a database of their own. */
  readonly flushes?: FlushWorkloadPlan | undefined;
  /** Further clients, which read at every level between WATCH and EXEC. */
  readonly watches?: WatchWorkloadPlan | undefined;
  /** Further clients, which list keys in name order, and the number of operations of each. */
  readonly ranges?: { readonly operations: number } | undefined;
  /** Further clients, which follow change feeds, and the number of operations of each. */
  readonly feeds?: { readonly operations: number } | undefined;
  /** Further clients, which write and search documents in a database of their own, and the operations of each. */
  readonly search?: { readonly operations: number; readonly isUnsharded: boolean } | undefined;
  /** A further client, which fills the disks of some members again and again. */
  readonly smallDisks?: SmallDiskWorkloadPlan | undefined;
}

export interface SmallDiskWorkloadPlan {
  /** The size of each first member's disk, or `null` if it has no limit. */
  readonly diskBytes: readonly (number | null)[];
  readonly isUnsharded: boolean;
  readonly lastsMs: number;
}

export interface WatchWorkloadPlan {
  /** The number of transactions of each client. */
  readonly operations: number;
}

export interface FlushWorkloadPlan {
  /** The number of operations of each client. */
  readonly operations: number;
  /** About this many of all operations are flushes. */
  readonly count: number;
  readonly isUnsharded: boolean;
}

export interface TransactionWorkloadPlan {
  readonly clients: number;
  /** The number of operations of each client. */
  readonly operations: number;
  readonly keys: number;
  /** The layout of a second database, which then has a third of the keys. */
  readonly secondDatabase?: 'sharded' | 'unsharded';
  /** Whether a follower takes recovery points of the keys. */
  readonly hasPoints?: boolean;
}

export interface KeyGroupWorkloadPlan {
  /** The number of operations of each client. */
  readonly operations: number;
  /** The layout of the database that the groups use besides database 0. */
  readonly secondDatabase: 'sharded' | 'unsharded';
}

export interface EvictionWorkloadPlan {
  readonly policy: EvictionPolicy;
  readonly maxBytes: number;
  /** Whether the budget is `maxmemory`, from which all other databases are exempt, instead of the database's own. */
  readonly usesMaxmemory: boolean;
  readonly isUnsharded: boolean;
  /** The number of operations of each client. */
  readonly operations: number;
}

export interface CollectionWorkloadPlan {
  readonly clients: number;
  /** The number of operations of each client. */
  readonly operations: number;
  readonly types: readonly CollectionType[];
  /** Whether the clients also use job queues, with blocking pops. */
  readonly hasQueues: boolean;
  readonly hasTinyPages: boolean;
  /** Multiplies the sizes of memtables and tables. Pages would otherwise make flushes the main cost of a run. */
  readonly engineScale: number;
}

export interface TrackingWorkloadPlan {
  readonly clients: number;
  /** The number of operations of each client. */
  readonly operations: number;
}

/**
 * The timing of client requests. All clients start their bursts together, so that they contend, and are idle in
 * between.
 */
export interface RequestTimingPlan {
  /** Mean pause between two operations of a client. */
  readonly pauseMs: number;
  /** Number of operations that each client sends in one burst. 0 means continuous load without bursts. */
  readonly burst: number;
  /** Interval between the starts of consecutive bursts of client operations. */
  readonly everyMs: number;
}

export interface ClientPlan {
  readonly name: string;
  readonly operations: number;
  /** The client connects only to nodes in this data centre, and waits while none is running. `null` allows any node. */
  readonly dc: string | null;
  /** The consistency levels from which each operation picks one at random. */
  readonly reads: readonly Level[];
  readonly writes: readonly Level[];
  /** The fraction of operations, from 0 to 1, that have a very short timeout. */
  readonly hurry: number;
  /** Whether the client sends only reads and blind writes of single keys. */
  readonly isPlain?: boolean;
}

/** Returns the level for commands that only a leader may serve. */
export function leaderLevelOf({ usesDefaults }: WorkloadPlan): Level {
  return usesDefaults === true ? 'quorum' : 'strict';
}

export function countNodes({ shape }: ClusterPlan): number {
  return shape.members.length;
}

export function countOperations({ workload }: ClusterPlan): number {
  return workload.clients.reduce((sum, { operations }) => sum + operations, 0);
}

/** Validates a stored plan. Throws a `RangeError` that describes the problem. */
export function parsePlan(stored: unknown): ClusterPlan {
  const plan = stored as ClusterPlan;
  const refuse = (why: string): never => {
    throw new RangeError(`invalid cluster run plan: ${why}`);
  };
  const format = (stored as { format?: unknown } | undefined)?.format;
  if (format !== 1 && format !== PLAN_FORMAT) refuse(`its format is not 1 or ${String(PLAN_FORMAT)}`);
  const { seed, shape, workload, faults } = plan;
  if (!Number.isSafeInteger(seed)) refuse('it has no seed');
  if (!Array.isArray(shape?.members) || shape.members.length === 0) refuse('it has no members');
  if (!Array.isArray(workload?.clients) || !Array.isArray(faults)) refuse('it has no clients, or no list of faults');
  if (!(workload.keys >= 1)) refuse('it has no keys');
  for (const { name, operations, reads, writes } of workload.clients) {
    if (!Number.isSafeInteger(operations) || reads?.length === 0 || writes?.length === 0)
      refuse(`client ${name} needs a number of operations, read levels and write levels`);
  }
  for (const { kind, node } of faults as readonly Fault[]) {
    if (!FAULT_KINDS.includes(kind)) refuse(`unknown fault kind ${kind}`);
    if (shape.members[node] === undefined) refuse(`fault ${kind} refers to member ${node}, which does not exist`);
  }
  return plan;
}
