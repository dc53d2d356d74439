/**
 * The payload types that the replication protocol treats as opaque, and the interfaces through which it accesses stored
 * records and SSTables.
 */
import { dataViewOf } from '@torc/base/bytes';
import type { Dot } from '@torc/base/record/dot';
import type { VersionVector } from '@torc/base/record/version-vector';
import type { PackedLogEntries } from './codec/entries.ts';
import type { PersistedPartitionState, PersistedReplicationStreamState } from './persisted-state.ts';
import type { RequestId, Hint } from './messages.ts';
import type { LogPosition } from './position.ts';
import type { Term } from './term.ts';

/**
 * A batch of complete records of one partition, in commit-log encoding. The batch is applied atomically. An item in it
 * can also state that a key has no record. The changes of a command may have patches in place of records, which only a
 * replica with exactly the leader's records can apply.
 */
export type EncodedRecordChanges = Uint8Array;

/**
 * Encoded writes, given as a byte range of a larger buffer. This avoids allocating an array per log entry on the hot
 * path.
 */
export interface RecordChangesByteRange {
  readonly words: DataView;
  readonly start: number;
  readonly end: number;
}

export function byteRangeOfRecordChanges(changes: EncodedRecordChanges): RecordChangesByteRange {
  return { words: dataViewOf(changes), start: 0, end: changes.length };
}

export function recordChangesInByteRange({ words, start, end }: RecordChangesByteRange): EncodedRecordChanges {
  return new Uint8Array(words.buffer, words.byteOffset + start, end - start);
}

/** An encoded list of keys. */
export type EncodedKeys = Uint8Array;

/** A set of keys. Keys can be added but not removed. */
export interface KeySet {
  /** The memory that the set uses. */
  readonly sizeBytes: number;
  /** Adds copies of the keys that are not in the set yet. */
  add(keys: EncodedKeys): void;
  /** Returns the set's keys, divided into short lists. Later additions to the set do not change the returned lists. */
  lists(): EncodedKeys[];
}

/**
 * A buffer into which keys are copied. `roomBytes` caches its size, because reading `byteLength` requires a call into
 * the JavaScript runtime.
 */
export interface KeyOutputBuffer {
  readonly words: DataView;
  readonly roomBytes: number;
}

/** The keys in `[from, to)`; without `to`, up to the end. */
export interface PartitionKeyRange {
  readonly from: Uint8Array;
  readonly to?: Uint8Array;
}

export interface ReplicaComparisonRequest {
  readonly partition: number;
  readonly follower: number;
  /** Whether the leader still needs the result. Call it only after the call that starts the comparison has returned. */
  readonly isWanted: () => boolean;
}

/** A background search for the differences between the leader's copy and a follower's. */
export interface RunningReplicaComparison {
  /**
   * The key ranges in which the two replicas differ, sorted by key. `all` if the comparison failed or is not
   * worthwhile; undefined while it is running.
   */
  readonly differing: readonly PartitionKeyRange[] | 'all' | undefined;
}

/** A request to send a follower the SSTables of a partition. */
export interface SstableTransferRequest {
  readonly partition: number;
  readonly follower: number;
  readonly term: Term;
  /**
   * The sequence number of the replication message that started sending the follower a full copy of the partition. The
   * follower has already acknowledged that message.
   */
  readonly append: number;
  /** Returns false once the full copy has been aborted. */
  isWanted(): boolean;
}

/** A background transfer of a partition's SSTables to a follower. */
export interface SstableTransfer {
  /** Whether the transfer has taken its snapshot of the SSTables to send. */
  readonly hasBegun: boolean;
  /**
   * The result of the SSTable transfer: the key ranges that the SSTables did not cover, which must still be sent as
   * individual records. Undefined while the transfer is running.
   */
  readonly left: readonly PartitionKeyRange[] | 'failed' | undefined;
}

export interface SstableTransferHost {
  /**
   * Whether to catch this follower up by sending SSTables: it must accept them, and there must be enough data to make
   * that worthwhile.
   */
  suit(follower: number): boolean;
  send(order: SstableTransferRequest): SstableTransfer;
  /**
   * Whether SSTables are being installed in the local replica, or its records deleted. The replica must accept no other
   * writes during that time.
   */
  isInstalling(partition: number): boolean;
}

/** A replica whose records the leader merges into its own. One object stands for one pass over all its records. */
export interface ReplicaToMergeIntoLeader {
  readonly partition: number;
  /** Whether the replica has followed the leader's own history, unlike one that was restored from a backup. */
  readonly isAncestor: boolean;
  /** False once the pass has ended or was abandoned. */
  isWanted(): boolean;
  /** Whether the leader serves commands yet. */
  isServing(): boolean;
}

export interface RecordPageForKeyRange {
  /** Encoded writes that, when applied, replace all records in this page's key range. */
  readonly changes: EncodedRecordChanges;
  /** The first key of the next page; undefined on the last page. */
  readonly next: Uint8Array | undefined;
}

export interface RecordPageForKeyList {
  /**
   * The current records of as many keys from the start of the list as fit into the page. A key without a record is
   * encoded as absent.
   */
  readonly changes: EncodedRecordChanges;
  /** The requested keys that did not fit into this page, if any. */
  readonly rest: EncodedKeys | undefined;
}

/**
 * Records that a store derives from the entries of an append, such as a change feed's, and writes once for many of
 * them. They must travel in the same append.
 */
export interface TrailingEntry {
  readonly partition: number;
  readonly changes: RecordChangesByteRange;
}

/**
 * - `written`: the entries that the store has written already, which must precede any further entry.
 * - `earlier`: the append closes before the entry of the command that has just ended, which gets the next one.
 * - `all`: the append closes, or a term ends.
 */
export type TrailingScope = 'written' | 'earlier' | 'all';

export interface TrailingEntrySource {
  /** While this is false, there are no entries to take. */
  readonly hasDeferred: boolean;
  /** Returns the entries that must be added to the open append now, in order. */
  takeEntries(scope: TrailingScope): readonly TrailingEntry[];
}

/** The versions in a hint's record, without their values. */
export interface HintedVersions {
  readonly vector: VersionVector;
  readonly dots: readonly Dot[];
}

/**
 * The replication protocol's interface to local storage, which holds records, replication state and hinted writes.
 * Writes are collected in batches, and a batch survives a crash either whole or not at all. All writes made during one
 * call into the protocol go into the same batch.
 */
export interface ReplicaStore {
  /**
   * The sequence number of the write batch that is currently open. Batches become durable in order, and the node
   * reports their progress to the protocol by calling `Leadership.durable`.
   */
  readonly batch: number;
  /** Whether a command is running, so the records may have changes that are not in a log entry yet. */
  readonly isMidCommand: boolean;
  readonly trailing?: TrailingEntrySource;
  /**
   * Applies changes. The log position `at` is stored with them, so that the list of recently changed keys can be
   * rebuilt after a restart.
   */
  put(partition: number, changes: EncodedRecordChanges, at: LogPosition): void;
  /** Applies a batch of entries, as `put` does for one. All of their partitions' local replicas must be caught up. */
  putAll(entries: PackedLogEntries, positionIn: (partition: number) => LogPosition): void;
  /** Call when a follower begins to receive a full copy, because it may lack the base of any patch. */
  resetPatchBases(): void;
  /**
   * Returns the changes that a command has just made, with a complete record in place of each patch, unless an earlier
   * result since `resetPatchBases` had a complete record of that key.
   */
  expandPatches(changes: RecordChangesByteRange): RecordChangesByteRange;
  /**
   * Copies the keys of the encoded writes in `changes[start, end)` to `into`, starting at offset `at`. Returns the
   * offset at which the last key would end. If that is beyond the end of `into`, only the keys that fit were copied.
   */
  copyKeys(changes: DataView, start: number, end: number, into: KeyOutputBuffer, at: number): number;
  /** Returns the union of several key lists. */
  keysOf(lists: readonly EncodedKeys[]): EncodedKeys;
  /** Returns each distinct key in these lists as a separate one-key list. */
  eachKey(lists: readonly EncodedKeys[]): EncodedKeys[];
  /** Creates an empty key set. */
  keySet(): KeySet;
  /**
   * Returns the current records of these keys; a key without a record is encoded as absent. Returns `undefined` while
   * disk blocks are being loaded: retry later. Keys of other partitions, which a list from before a partition split may
   * contain, are skipped.
   */
  valuesOf(partition: number, keys: readonly EncodedKeys[]): EncodedRecordChanges | undefined;
  /**
   * Returns the current records of as many keys from the start of the list as fit into one page, and of at least one
   * key. Returns `undefined` while disk blocks are being loaded.
   */
  pageOfKeys(partition: number, keys: EncodedKeys): RecordPageForKeyList | undefined;
  /**
   * Returns one page of the partition's records, starting at the key `from`. If `within` is given, only those key
   * ranges are read. Returns `undefined` while disk blocks are being loaded.
   */
  page(
    partition: number,
    from: Uint8Array | undefined,
    within?: readonly PartitionKeyRange[],
  ): RecordPageForKeyRange | undefined;
  /** Like `page`, for a leader that will pass the page to `gather`. Keys that a flush has deleted are tombstones. */
  pageToMerge(partition: number, from: Uint8Array | undefined): RecordPageForKeyRange | undefined;
  /**
   * Merges a page of records from another replica into the local one. Each resulting change is passed to `changed`,
   * which returns the number of the append that will replicate it. Returns false if there was no room for all records,
   * and `unfinished` if it has made progress, but needs the same page again.
   */
  gather(
    source: ReplicaToMergeIntoLeader,
    page: RecordPageForKeyRange,
    changed: (changes: EncodedRecordChanges) => number,
  ): boolean | 'unfinished';
  /** Whether the local copy may have records that are valid only together: the head and the pages of a collection. */
  hasPages(partition: number): boolean;
  /** Deletes the local copy. */
  drop(partition: number): void;
  markPartition(partition: number, mark: PersistedPartitionState): void;
  markStream(mark: PersistedReplicationStreamState): void;
  keepHint(hint: Hint): void;
  /** The hint may stay on disk for a moment, and then returns after a crash. */
  forgetHint(id: RequestId): void;
  /** Whether the hint's request may also have been sent to a leader. */
  mayHaveBeenForwarded(hint: Hint): boolean;
  /** Equal for hints of the same key. */
  keyOfHint(hint: Hint): string;
  versionsOfHint(hint: Hint): HintedVersions;
  /**
   * Merges a hinted write into the local replica, and returns the resulting changes. After the merge, reads of the key
   * must wait until log index `number` is committed. Returns `had` if the local record is already at least as new.
   * Returns `loading` if the call must be retried after a disk read.
   *
   * A version that is absent locally and older than the timestamp `horizon` is skipped, because it may have been
   * deleted and its tombstone purged.
   */
  merge(
    partition: number,
    changes: EncodedRecordChanges,
    number: number,
    horizon: number,
  ): EncodedRecordChanges | 'had' | 'loading';
}
