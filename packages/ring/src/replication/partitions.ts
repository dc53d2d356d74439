/**
 * The partitions of a ring as the replication protocol numbers them. Each placement class (a group of databases with
 * the same replication settings) has its own partitions, and all are numbered in one sequence. A database has a
 * bucket for its keys, and one each for the pages of its collections, for transactions, for flush marks and for its
 * feed. All have the same partitions.
 */
import { assert } from '@torc/base/assert';
import { readU32BigEndian } from '@torc/base/bytes';
import { partitionOf, SLOT_COUNT } from '@torc/base/position';
import { hashRangeIdOf, partitionOfHashRange, targetPartitionBits } from '@torc/cluster/ring/doubling';
import {
  placementClassIndexOf,
  firstPartitionOfPlacementClass,
  indexInPlacementClass,
  isUnsharded,
} from '@torc/cluster/ring/partition-number';
import { databasesClosedForShardingChange } from '@torc/cluster/topology/database-layout';
import {
  pendingShardingLayoutSwitchOf,
  partitionIndexesOfDatabase,
  type ShardingLayoutSwitch,
  type ShardingLayoutSwitchAttempt,
} from '@torc/cluster/layout/change-state';
import { hintStandInMembersOf } from '@torc/cluster/topology/stand-ins';
import {
  memberOf,
  type PartitionPlacement,
  type Topology,
  UNSHARDED_PLACEMENT_CLASS,
} from '@torc/cluster/topology/topology';
import { type SlotId, slotIdAt } from '@torc/cluster/transactions/messages';
import {
  readBucketFromKeyPrefix,
  databaseOfBucket,
  type KeyRange,
  bucketsOfDatabase,
  keyRangeOfRingPositions,
} from '@torc/storage/key';

/**
 * Identifies a partition on disk. Unlike the partition's number, this does not change when placement classes (groups of
 * databases with the same replication settings) are added or removed.
 */
export interface PersistentPartitionId {
  readonly placementClass: string;
  /** The class had 2^`bits` partitions when the name was given. Always 0 for an unsharded database. */
  readonly bits: number;
  readonly index: number;
}

/** The part of the hash ring that a partition covers: the `index`-th of 2^`bits` equal parts. */
export interface PartitionHashRingFraction {
  readonly bits: number;
  readonly index: number;
}

export class Partitions {
  /** Each group of sharded databases with the same replication settings has 2^`bits` partitions. */
  readonly bits: number;
  readonly databases: readonly number[];
  /**
   * The buckets of all databases, in ascending order. Those for transactions, flush marks and feeds are always
   * included, because a replica can receive such a record before the topology that allows it.
   */
  readonly buckets: readonly number[];
  /** The running attempt to switch a database's layout, if there is one. */
  readonly attempt: ShardingLayoutSwitchAttempt | undefined;
  readonly #rangeBits: number;
  /**
   * For each bucket (database), the number of its first partition. Sharded buckets with the same replication settings
   * share partitions.
   */
  readonly #firsts: number[] = [];
  /** Like `#firsts`, but without the databases that are closed because their layout is changing. */
  readonly #openFirsts: number[] = [];
  readonly #topology: Topology;
  readonly #standIns = new Map<number, readonly number[]>();

  constructor(topology: Topology) {
    this.bits = topology.partitionBits;
    this.databases = topology.buckets.map(({ db }) => db);
    this.buckets = this.databases.flatMap(bucketsOfDatabase).sort((a, b) => a - b);
    this.attempt = pendingShardingLayoutSwitchOf(topology);
    this.#rangeBits = targetPartitionBits(topology);
    this.#topology = topology;
    const closed = databasesClosedForShardingChange(topology)?.databases ?? [];
    for (const { db, placementClass } of topology.buckets) {
      const first = this.numberAt(placementClass, placementClass === UNSHARDED_PLACEMENT_CLASS ? db : 0) ?? 0;
      this.#firsts[db] = first;
      if (!closed.includes(db)) this.#openFirsts[db] = first;
    }
  }

  /** The epoch of the topology that these partitions belong to. */
  get epoch(): number {
    return this.#topology.epoch;
  }

  /** The partition of a key or page. Undefined if there is no such bucket. */
  at(bucket: number, position: number): number | undefined {
    return partitionAt(this.#firsts[databaseOfBucket(bucket)], position, this.bits);
  }

  /** The slot in which a command across slots locks a key or page. */
  slotAt(db: number, position: number): SlotId {
    return slotIdAt(db, isUnsharded(this.#firsts[db] ?? 0) ? 0 : position);
  }

  /** The partition that runs a command on a key. Undefined if there is no such database, or if it is closed. */
  openAt(db: number, position: number): number | undefined {
    return partitionAt(this.#openFirsts[db], position, this.bits);
  }

  /**
   * Whether a command on a database may run in this partition. It may not if the database is closed, or if the command
   * was routed by a layout that the database no longer has.
   */
  admits(partition: number, db: number): boolean {
    return this.#openFirsts[db] !== undefined && this.spans(partition, db);
  }

  /** Whether the database's layout allows this partition to hold records of the bucket. */
  spans(partition: number, bucket: number): boolean {
    const first = this.#firsts[databaseOfBucket(bucket)];
    if (first === undefined || isUnsharded(first)) return first === partition;
    return placementClassIndexOf(first) === placementClassIndexOf(partition);
  }

  /** Whether the partition holds a part of the database that the running attempt would switch. */
  isSwitching(partition: number): boolean {
    return this.attempt !== undefined && this.spans(partition, this.attempt.db);
  }

  /** The partitions that hold the database before and after a switch. */
  involvedIn({ db, to }: ShardingLayoutSwitch): number[] {
    const from = this.#topology.buckets.find((bucket) => bucket.db === db)?.placementClass ?? to;
    return [...new Set([from, to])].flatMap((name) =>
      partitionIndexesOfDatabase(this.#topology, name, db).flatMap((index) => this.numberAt(name, index) ?? []),
    );
  }

  /** False for a partition of the staging class once that has been removed. */
  has(partition: number): boolean {
    return this.#placementOf(partition) !== undefined;
  }

  /**
   * The id of the hash range (see `@torc/cluster/ring/doubling`) that contains a key, or `undefined` if there is no
   * such database, or if it is closed.
   */
  rangeIdAt(db: number, position: number): number | undefined {
    return this.#openFirsts[db] === undefined ? undefined : this.storedRangeIdAt(db, position);
  }

  /** Like `rangeIdAt`, also for a closed database. */
  storedRangeIdAt(db: number, position: number): number | undefined {
    const part = partitionAt(this.#firsts[db], position, this.#rangeBits);
    return part === undefined ? undefined : hashRangeIdOf(part, this.#rangeBits);
  }

  /**
   * Returns the partition that contains the hash range with this id. Returns `undefined` if the range spans
   * several partitions. That happens if the node that chose the range did not expect the partitions to be split. It
   * also returns `undefined` if the partition no longer exists.
   */
  ofRange(rangeId: number): number | undefined {
    const partition = partitionOfHashRange(rangeId, this.bits);
    return partition !== undefined && this.has(partition) ? partition : undefined;
  }

  /** The partition of the engine key at `start`. */
  ofKey(bytes: Uint8Array, start: number): number | undefined {
    return this.at(readBucketFromKeyPrefix(bytes, start), readU32BigEndian(bytes, start + 2));
  }

  *all(): Generator<{ readonly partition: number; readonly placement: PartitionPlacement }> {
    for (const [i, { name, placements }] of this.#topology.classes.entries()) {
      const first = firstPartitionOfPlacementClass(i, name === UNSHARDED_PLACEMENT_CLASS);
      for (const [index, placement] of placements.entries()) yield { partition: first + index, placement };
    }
  }

  nameOf(partition: number): PersistentPartitionId {
    const placed = this.#topology.classes[placementClassIndexOf(partition)];
    assert(placed !== undefined, 'the partition must belong to a placement class');
    return { placementClass: placed.name, bits: this.bitsOf(placed.name), index: indexInPlacementClass(partition) };
  }

  /** The value of `PersistentPartitionId.bits` for the current partitions of a placement class. */
  bitsOf(placementClass: string): number {
    return placementClass === UNSHARDED_PLACEMENT_CLASS ? 0 : this.bits;
  }

  /**
   * Converts a partition's name on disk to its number. `undefined` if the name refers to an unknown group of databases
   * (placement class) or to a different partition count.
   */
  numberOf({ placementClass, bits, index }: PersistentPartitionId): number | undefined {
    return bits === this.bitsOf(placementClass) ? this.numberAt(placementClass, index) : undefined;
  }

  /** Returns the number of the partition with this index in a placement class, or `undefined` if there is none. */
  numberAt(placementClass: string, index: number): number | undefined {
    const { classes } = this.#topology;
    const at = classes.findIndex(({ name }) => name === placementClass);
    if (classes[at]?.placements[index] === undefined) return undefined;
    return firstPartitionOfPlacementClass(at, placementClass === UNSHARDED_PLACEMENT_CLASS) + index;
  }

  /** The database's keys are divided among 2^bits partitions. */
  bitsOfDatabase(db: number): number {
    return this.shareOf(this.#firsts[db] ?? 0).bits;
  }

  shareOf(partition: number): PartitionHashRingFraction {
    return isUnsharded(partition)
      ? { bits: 0, index: 0 }
      : { bits: this.bits, index: indexInPlacementClass(partition) };
  }

  /** The first and the last slot of a partition. */
  slotsOf(partition: number): [number, number] {
    const { bits, index } = this.shareOf(partition);
    const width = SLOT_COUNT / 2 ** bits;
    return [index * width, (index + 1) * width - 1];
  }

  /** Whether the node has a replica that the stored target placement assigns to another node. */
  hasDepartingReplicas(node: number): boolean {
    return this.#topology.classes.some(({ placements, homes }) =>
      placements.some(
        ({ replicas }, index) =>
          homes?.[index]?.includes(node) === false && replicas.some(({ actor }) => actor === node),
      ),
    );
  }

  isMember(node: number): boolean {
    return memberOf(this.#topology, node) !== undefined;
  }

  /** The ids of the nodes that have a replica, whether or not it counts towards a majority. */
  replicasOf(partition: number): number[] {
    return this.#placementOf(partition)?.replicas.map(({ actor }) => actor) ?? [];
  }

  /** The ids of the nodes whose replicas count towards a majority, in order of preference. */
  countedOf(partition: number): number[] {
    const replicas = this.#placementOf(partition)?.replicas ?? [];
    return replicas.filter(({ counted }) => counted).map(({ actor }) => actor);
  }

  /** The ids of the nodes that store the partition's hints in place of unreachable replicas, in order of preference. */
  standInsOf(partition: number): readonly number[] {
    const { classes, members } = this.#topology;
    let standIns = this.#standIns.get(partition);
    if (standIns === undefined) {
      const placements = classes[placementClassIndexOf(partition)]?.placements ?? [];
      const actors = members.filter(({ state }) => state !== 'leaving').map(({ actor }) => actor);
      this.#standIns.set(
        partition,
        (standIns = hintStandInMembersOf(placements, indexInPlacementClass(partition), actors)),
      );
    }
    return standIns;
  }

  /** The key ranges of a partition, one per bucket, in the storage engine's key order. */
  rangesOf(partition: number): KeyRange[] {
    const { bits, index } = this.shareOf(partition);
    const width = 2 ** (32 - bits);
    const first = index * width;
    return this.buckets
      .filter((bucket) => this.at(bucket, first) === partition)
      .map((bucket) => keyRangeOfRingPositions(bucket, first, first + width - 1));
  }

  #placementOf(partition: number): PartitionPlacement | undefined {
    return this.#topology.classes[placementClassIndexOf(partition)]?.placements[indexInPlacementClass(partition)];
  }
}

/** Returns the partition of a ring position, in a database whose first partition is `first`. */
function partitionAt(first: number | undefined, position: number, bits: number): number | undefined {
  return first === undefined || isUnsharded(first) ? first : first + partitionOf(position, bits);
}
