/**
 * Rebuilds each partition's history of recently changed keys from the newest part of the commit log. Replicas that
 * crash together stop at different commit positions. The next leader uses this history to catch up those that are
 * behind.
 *
 * Ordinary log entries have no replication position. Periodically, a special entry called a *bookmark* records the
 * current position of each partition (`bookmarks.ts`).
 *
 * 1. A partition's history begins at the first bookmark that lists the partition, and has every key logged since.
 * 2. Each key is assigned the position from the next bookmark after it. That is never earlier than the key's true
 *    position, so a catch-up may send too many keys but never too few.
 * 3. In some replica states, changes can bypass the log (see `makesLogChangeHistoryIncomplete`). If the log shows that
 *    the replica entered such a state, its history is discarded, and the next bookmark begins a new one. Such a state
 *    is always logged, even by releases that write no bookmarks.
 * 4. Bookmarks from before a partition split are ignored. A damaged log yields no history at all.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { copyBytes } from '@torc/base/bytes';
import type { ChangedKeyHistory, ChangedKeyHistoryEntry } from '@torc/cluster/replication/backlog';
import type { LogPosition } from '@torc/cluster/replication/position';
import {
  ENTRY_HEADER_BYTES,
  ENTRY_TYPE_FULL_RECORD,
  type EntrySink,
  KEY_COUNT_UNCHANGED,
  writeEntryHeader,
} from '@torc/storage/commit-log/entry';
import { readBucketFromKeyPrefix, FIRST_RESERVED_BUCKET_NUMBER } from '@torc/storage/key';
import type { NodeParts } from '@torc/node/node-parts';
import type { PersistentPartitionId, Partitions } from '../partitions.ts';
import { makesLogChangeHistoryIncomplete } from './bookmarks.ts';
import { readLogPositionBookmark, readStoredPartitionState } from './state-codec.ts';
import { decodeReplicationStateLogEntry } from './state-records.ts';

/**
 * How many bytes at the end of the commit log are read at startup to find the recently changed keys. Keys can be used
 * only if they follow one of the periodic log entries that record replication positions. This size is large enough to
 * contain several such entries.
 */
const RECENT_BYTES = 8 * 1024 * 1024;

class PartitionHistory implements ChangedKeyHistory {
  readonly since: LogPosition;
  readonly entries: ChangedKeyHistoryEntry[] = [];
  readonly #keys = new ByteWriter();
  #sizeBytes = 0;

  constructor(since: LogPosition) {
    this.since = since;
  }

  add(bytes: Uint8Array, keyStart: number, keyEnd: number, recordEnd: number): void {
    const at = this.#keys.grow(ENTRY_HEADER_BYTES + keyEnd - keyStart);
    writeEntryHeader(this.#keys.bytes, at, ENTRY_TYPE_FULL_RECORD, KEY_COUNT_UNCHANGED, keyEnd - keyStart, 0);
    copyBytes(bytes, keyStart, keyEnd, this.#keys.bytes, at + ENTRY_HEADER_BYTES);
    this.#sizeBytes += ENTRY_HEADER_BYTES + recordEnd - keyStart;
  }

  /**
   * Adds the keys collected since the previous call to the partition's change history, as one entry at replication
   * position `upTo`.
   */
  date(upTo: LogPosition | undefined): void {
    if (this.#keys.end === 0) return;
    this.entries.push({ upTo, keys: this.#keys.bytes.slice(0, this.#keys.end), sizeBytes: this.#sizeBytes });
    this.#keys.end = 0;
    this.#sizeBytes = 0;
  }
}

class HistoryReader implements EntrySink {
  readonly histories = new Map<number, PartitionHistory>();
  readonly #partitions: Partitions;
  readonly #node: number;

  constructor(partitions: Partitions, node: number) {
    this.#partitions = partitions;
    this.#node = node;
  }

  record(_change: number, bytes: Uint8Array, keyStart: number, recordStart: number, recordEnd: number): void {
    if (readBucketFromKeyPrefix(bytes, keyStart) < FIRST_RESERVED_BUCKET_NUMBER)
      return this.patch(bytes, keyStart, recordStart, recordEnd);
    const mark = decodeReplicationStateLogEntry(bytes, keyStart, recordStart, recordEnd);
    if (mark?.kind === 'bookmark') this.#onBookmark(mark.value);
    else if (mark !== undefined) this.#onPartitionMark(mark.kind, mark.value);
  }

  patch(bytes: Uint8Array, keyStart: number, patchStart: number, patchEnd: number): void {
    const partition = this.#partitions.ofKey(bytes, keyStart);
    if (partition !== undefined) this.histories.get(partition)?.add(bytes, keyStart, patchStart, patchEnd);
  }

  /** Only a standalone node logs copies, so they precede all history. */
  copy(): void {}

  state(): void {}

  #onBookmark(value: Uint8Array): void {
    for (const { name, lastChange } of readLogPositionBookmark(value)) {
      const partition = this.#partitions.numberOf(name);
      if (partition === undefined) continue;
      const history = this.histories.get(partition);
      if (history === undefined) this.histories.set(partition, new PartitionHistory(lastChange));
      else history.date(lastChange);
    }
  }

  /**
   * Handles a log entry with a partition's replication state (its mark). `value` is empty if the partition was dropped.
   */
  #onPartitionMark(name: PersistentPartitionId, value: Uint8Array): void {
    const partition = this.#partitions.numberOf(name);
    if (partition === undefined) return;
    const stored = value.length === 0 ? undefined : readStoredPartitionState(value);
    if (stored === undefined || makesLogChangeHistoryIncomplete(stored.mark.copy.state, stored.stream, this.#node))
      this.histories.delete(partition);
  }
}

/** Reads each partition's history from the commit log, with blocking I/O. */
export function readChangedKeyHistoriesFromLog(
  { engine, identity, ports }: Pick<NodeParts, 'engine' | 'identity' | 'ports'>,
  partitions: Partitions,
): ReadonlyMap<number, ChangedKeyHistory> {
  const reader = new HistoryReader(partitions, identity.actor);
  if (!engine.logRetention.readRecent(RECENT_BYTES, reader)) return new Map();
  // Add the keys that were logged after the last recorded replication position. Simulations can skip this step as an
  // injected bug, to test that their checkers detect it.
  if (!ports.probe.planted('history-ends-at-bookmark'))
    for (const history of reader.histories.values()) history.date(undefined);
  if (reader.histories.size > 0) ports.probe.reached('leader: backlogs are rebuilt from the log');
  return reader.histories;
}
