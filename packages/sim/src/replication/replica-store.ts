/** The storage of a simulated node, with a few keys per partition: in memory, or on a storage engine. */
import type { EncodedRecordChanges, ReplicaStore } from '@torc/cluster/replication/changes';
import type { PartitionStateAtStartup } from '@torc/cluster/leadership';
import type { Hint } from '@torc/cluster/replication/messages';
import type { ReplicaMaintenance } from '@torc/cluster/replication/replica-maintenance';

/**
 * The keys that the simulation uses in every partition. The list must be in ascending order, because a partition is
 * copied to a new replica one key range at a time.
 */
export const KEY_NAMES_IN_EACH_PARTITION = ['a', 'b', 'c'] as const;

/** A value (null for a tombstone) and its timestamp. The version with the higher timestamp wins. */
export type TimestampedValue = readonly [value: string | null, stamp: number];

export interface SimReplicaStore extends ReplicaStore {
  /** The hints on disk at startup. */
  readonly hints: readonly Hint[];
  /**
   * For each key that this node has written as leader, the replication log position of its last such write. Indexed by
   * `partition/key`.
   */
  readonly touched: Map<string, number>;
  found(partition: number): PartitionStateAtStartup | undefined;
  versionOf(partition: number, key: string): TimestampedValue | undefined;
  /**
   * Durably stores a version of a key without going through replication. This simulates data written by a release from
   * before partitions had leaders.
   */
  plant(partition: number, key: string, version: TimestampedValue): void;
  /**
   * Returns a digest of the partition's records. Replicas use it to compare data that was written by an older release,
   * which had no partition leaders.
   */
  baseOf(partition: number): number;
  /** Applies a command's write, and returns the changes to report to the protocol. */
  write(partition: number, key: string, version: TimestampedValue): EncodedRecordChanges;
  /**
   * Encodes a version of a key in the form in which hinted writes are stored. `stampIn` decodes the timestamp from that
   * form, or returns 0 if it belongs to a different key.
   */
  recordOf(partition: number, key: string, version: TimestampedValue): EncodedRecordChanges;
  stampIn(partition: number, changes: EncodedRecordChanges, key: string): number;
  /** Makes all writes durable, and returns their batch number. */
  sync(): number;
  /** Returns the store as it is after a crash and restart, or an empty one if `isLost`. */
  next(isLost: boolean): SimReplicaStore | Promise<SimReplicaStore>;
  /** Called each time the replication protocol has run its periodic timer work. */
  tick?(protocol: ReplicaMaintenance, nowMs: number): void;
  /** Lets the store's background work, such as flushes and compactions, make progress. */
  rest?(): Promise<void>;
  /**
   * Registers `listener` to be called whenever the store is about to write a batch without `sync` having been called.
   */
  beforeBatch?(listener: () => void): void;
}

/** Whether a version is a tombstone older than `horizon`, the purge threshold. Such a version counts as absent. */
export function isPurgeableTombstone([value, stamp]: TimestampedValue, horizon: number): boolean {
  return value === null && stamp < horizon;
}

/** Formats all records of a partition as text, for comparing replicas. */
export function formatRecords(store: SimReplicaStore, partition: number, horizon: number): string {
  const shown = KEY_NAMES_IN_EACH_PARTITION.map((key) => {
    const version = store.versionOf(partition, key);
    return `${key}=${version === undefined || isPurgeableTombstone(version, horizon) ? '-' : version.join('@')}`;
  });
  return shown.join(' ');
}
