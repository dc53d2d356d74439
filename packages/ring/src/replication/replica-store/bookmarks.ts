/**
 * Periodically writes a *bookmark* into the commit log. A bookmark is a log entry that lists, for each complete replica
 * on this node, the replication position of its last change.
 *
 * Ordinary log entries carry no replication positions. After a restart, the bookmarks let a node work out from its log
 * which keys a lagging follower has missed (`log-history.ts`). If a bookmark is missing, the only cost is that the
 * replicas may have to be compared by Merkle tree.
 *
 * A change that is logged before a bookmark has a position at or below the one in the bookmark. Every later change is
 * logged after the bookmark. That guarantee ends when the replica enters a state in which changes can bypass the log
 * (see `makesLogChangeHistoryIncomplete`).
 */
import { ByteWriter } from '@torc/base/byte-writer';
import type { ReplicaDataStatus } from '@torc/cluster/replication/persisted-state';
import type { LogPosition } from '@torc/cluster/replication/position';
import type { NodeParts } from '@torc/node/node-parts';
import type { Partitions } from '../partitions.ts';
import { type ReplicationStreamRef, writeLogPositionBookmark } from './state-codec.ts';
import type { ReplicationStateRecords } from './state-records.ts';

type LocalParts = Pick<NodeParts, 'engine' | 'identity' | 'ports'>;

/**
 * The replication positions of all replicas are written to the commit log each time it grows by this many bytes. After
 * a crash, a follower may be sent up to this much data that it already has.
 */
const INTERVAL_BYTES = 1024 * 1024;
/** Replaces `INTERVAL_BYTES` in simulations, whose commit logs are too short to reach that size. */
const CRUEL_INTERVAL_BYTES = 512;
/**
 * The commit log periodically gets an entry with the replication positions of all local replicas. With thousands of
 * partitions, that entry is large. To limit the overhead, the next such entry is due only after the log has grown by at
 * least this many times the entry's size.
 */
const INTERVAL_BOOKMARKS = 32;
/**
 * Minimum interval between writes of the replication positions to the commit log. When many replicas catch up at once,
 * they then share one log entry.
 */
const MIN_INTERVAL_MS = 100;

/**
 * Whether the commit log stops being a complete list of a partition's changed keys when the replica enters this state.
 * That happens in two cases:
 *
 * - The replica is incomplete. It may receive whole SSTables or drop key ranges, and both bypass the log.
 * - The replica starts to follow another node, which means that it has just caught up with that leader. Catching up
 *   does not log a key whose local record already equals the leader's. That key may still have changed on other
 *   replicas in the meantime.
 */
export function makesLogChangeHistoryIncomplete(
  state: ReplicaDataStatus,
  stream: ReplicationStreamRef | undefined,
  node: number,
): boolean {
  return state !== 'whole' || (stream !== undefined && stream.from !== node);
}

export class LogPositionBookmarks {
  readonly #parts: LocalParts;
  readonly #records: ReplicationStateRecords;
  readonly #isFrequent: boolean;
  /**
   * The partitions whose replication position is recorded in the commit log, and whose changes since that position are
   * all in the log too.
   */
  #covered = new Set<number>();
  /**
   * Whether some complete local replica has no usable replication position in the commit log (it is missing from
   * `#covered`). If so, a new log entry with the positions of all replicas is needed.
   */
  #isIncomplete = false;
  /**
   * The commit log segment in which the replication positions were last written. They are written again once a memtable
   * flush has made that segment obsolete. Infinity disables this trigger.
   */
  #segment: number = Number.POSITIVE_INFINITY;
  #dueBytes: number = Number.POSITIVE_INFINITY;
  #writtenMs: number = Number.NEGATIVE_INFINITY;

  constructor(parts: LocalParts, records: ReplicationStateRecords) {
    this.#parts = parts;
    this.#records = records;
    this.#isFrequent = parts.ports.probe.cruel('frequent-bookmarks');
  }

  /** Whether the next bookmark is due because of the log's growth. */
  get hasLogGrown(): boolean {
    return this.#parts.engine.log.writtenBytes >= this.#dueBytes;
  }

  onMark(partition: number, state: ReplicaDataStatus, stream: ReplicationStreamRef | undefined): void {
    if (makesLogChangeHistoryIncomplete(state, stream, this.#parts.identity.actor)) this.#covered.delete(partition);
    if (state === 'whole' && !this.#covered.has(partition)) this.#isIncomplete = true;
  }

  /**
   * Forgets which partitions have their replication position recorded in the commit log. Call it when that log entry
   * was rolled back, or when the partitions have been split.
   */
  reset(): void {
    this.#covered.clear();
  }

  /**
   * Whether it is time to write another commit log entry with the replication positions of the local replicas. One is
   * due when the log has grown enough since the last such entry, or when the position of some replica is missing from
   * the log.
   */
  isDue(nowMs: number): boolean {
    const { parts } = this.#parts.engine;
    if (this.hasLogGrown || parts.manifest.contents.logFloor > this.#segment) return true;
    return this.#isIncomplete && nowMs >= this.#writtenMs + MIN_INTERVAL_MS;
  }

  /**
   * Writes a bookmark: a commit log entry with the replication position of each partition's last change. Call it
   * between commands, so that `lastChanges` reflects every change in the log.
   */
  write(partitions: Partitions, lastChanges: ReadonlyMap<number, LogPosition>, nowMs: number): void {
    const { engine } = this.#parts;
    const entries = [...lastChanges].map(([partition, lastChange]) => ({
      name: partitions.nameOf(partition),
      lastChange,
    }));
    const value = new ByteWriter();
    writeLogPositionBookmark(value, entries);
    this.#records.put(this.#records.bookmarkKey(), (writer) => writer.raw(value.written));
    this.#covered = new Set(lastChanges.keys());
    this.#isIncomplete = false;
    this.#writtenMs = nowMs;
    const intervalBytes = Math.max(INTERVAL_BYTES, INTERVAL_BOOKMARKS * value.end);
    const endBytes = engine.log.writtenBytes + engine.openBytes;
    this.#dueBytes = endBytes + (this.#isFrequent ? CRUEL_INTERVAL_BYTES : intervalBytes);
    // The log entry with the replication positions is normally written again after each memtable flush. Do not do that
    // if the entry is large. Writing it could fill the memtable and trigger another flush, in an endless loop.
    const isSmall = value.end < engine.parts.tables.options.memtableBytes / 4;
    this.#segment = isSmall ? engine.log.end.number : Number.POSITIVE_INFINITY;
  }
}
