/**
 * The persisted replication state, which consists of small records called *marks*. There is one mark for each
 * replication stream from a leader, and one for each partition. A mark is written atomically with the data that it
 * describes.
 *
 * - A replication message updates only its stream's mark, however many partitions it changes. A replica that follows
 *   the stream derives its log position and commit position from that mark.
 * - When a replica stops following the stream, its log position is saved in its partition's mark.
 * - A stream's commit index applies to a partition only once the partition has caught up on that stream.
 */
import { ZERO_POSITION, type LogPosition } from './position.ts';
import type { Term } from './term.ts';

/** Identifies a stream: an ordered, gapless sequence of appends from one node to another. */
export interface ReplicationStreamId {
  /** The sending node's boot number, which increases each time that node starts. */
  readonly boot: number;
  /** Counts the replication streams that the sender has opened. It orders streams that have the same `boot`. */
  readonly count: number;
}

/** Negative if `a` is older. */
export function compareReplicationStreamIds(a: ReplicationStreamId, b: ReplicationStreamId): number {
  return a.boot - b.boot || a.count - b.count;
}

export interface PersistedReplicationStreamState {
  /** The sending node. A node also persists this state for the appends that it sends itself. */
  readonly from: number;
  readonly name: ReplicationStreamId;
  /** The number of the last append message of this replication stream that has been applied. */
  number: number;
  /** All appends up to this number are committed, in every partition that the sender leads. */
  committed: number;
  /** Tombstones older than this timestamp may be purged, because no write with a smaller timestamp can still arrive. */
  horizon: number;
}

/**
 * The state of a replica's data:
 *
 * - `whole`: has every entry up to its log position.
 * - `old`: written by a release without leaders, or restored from a backup. It may have records that the leader lacks
 *   (`restored-replica-merger.ts`).
 * - `behind`: is being overwritten by a leader. It has no log position; it votes, but cannot be elected.
 * - `empty`: new, or its disk was lost. It may have forgotten its votes and entries, so it does not vote.
 * - `damaged`: has lost records, but its log position is known. It votes using that position, but cannot be elected.
 */
export type ReplicaDataStatus = 'whole' | 'behind' | 'empty' | 'old' | 'damaged';

export interface ReplicaDataState {
  readonly state: ReplicaDataStatus;
  /**
   * The log position at which the replica began to apply the appends of `stream`. If `stream` is undefined, this is the
   * replica's current log position.
   */
  readonly at: LogPosition;
  /** The last log position that was known to be committed when the replica began to apply the appends of `stream`. */
  readonly commit: LogPosition;
  /**
   * Tombstones older than this timestamp may be purged. This is the value from the moment when the replica began to
   * follow the replication stream `stream`.
   */
  readonly horizon: number;
  /**
   * The position in the replication stream that this replica is applying, if any. On a leader, it is the position in
   * the stream that the node itself sends.
   */
  readonly stream: PersistedReplicationStreamState | undefined;
}

export interface PersistedPartitionState {
  /** The highest term promised; messages of lower terms are rejected. */
  readonly promised: Term;
  readonly copy: ReplicaDataState;
}

/**
 * A range of log positions, `(from, upTo]`, in which no change to the partition was committed.
 *
 * Partitions share their log indexes, so a partition's position also advances when only other partitions are written
 * to. Two replicas with equal records therefore rarely have equal commit positions. After a restart, this range shows
 * the leader that a replica with an earlier commit position has missed nothing and needs no full copy.
 */
export interface LogRangeWithoutPartitionWrites {
  readonly from: LogPosition;
  readonly upTo: LogPosition;
}

export function logPositionOf({ state, at, stream }: ReplicaDataState): LogPosition {
  if (state === 'behind' || state === 'empty') return ZERO_POSITION;
  return stream === undefined || state === 'damaged'
    ? at
    : { term: at.term, number: Math.max(at.number, stream.number) };
}

/** Returns the highest log position that this replica knows to be committed. */
export function commitPositionOf({ at, commit, stream }: ReplicaDataState): LogPosition {
  if (stream === undefined || stream.committed < at.number) return commit;
  return { term: at.term, number: Math.min(stream.committed, stream.number) };
}

/** The timestamp below which the replica may purge tombstones. It never decreases. */
export function tombstonePurgeHorizonOf({ horizon, stream }: ReplicaDataState): number {
  return Math.max(horizon, stream?.horizon ?? 0);
}

/**
 * Returns the state that a replica has once it stops following a replication stream. While it follows one, three values
 * are derived from the stream's position: its log position, its commit position, and the timestamp below which
 * tombstones may be purged. The result stores these values directly.
 */
export function stateAfterLeavingReplicationStream(copy: ReplicaDataState): ReplicaDataState {
  const { state, stream } = copy;
  if (stream === undefined) return copy;
  return {
    state,
    at: logPositionOf(copy),
    commit: commitPositionOf(copy),
    horizon: tombstonePurgeHorizonOf(copy),
    stream: undefined,
  };
}
