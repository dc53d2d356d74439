/** The messages that list or count a database's keys (`docs/internals/scan.md`, `docs/internals/key-index.md`). */
import type { MessageHeader, Reply, Request } from './envelope.ts';

/** An inclusive range of ring positions: u32 each. */
export interface RingPositionRange {
  readonly from: number;
  readonly to: number;
}

/** The fields of a request that reads a part of a database. */
export interface PositionsRequest extends Request {
  readonly bucket: number;
  /**
   * If true, any node with complete replicas of the requested ranges may answer. If false, the receiver must be the
   * leader of all those ranges.
   */
  readonly fromAnyReplica: boolean;
  /** There must be at least one range. They must be ascending, and must not overlap. */
  readonly ranges: readonly RingPositionRange[];
}

/** Requests a page of live keys, in the order of a scan. */
export interface ListKeysRequest extends PositionsRequest {
  readonly kind: 'list-keys';
  /**
   * The point (u32) at which this page of the key scan starts, within the first requested hash ring position. Several
   * keys can have the same ring position, and are then ordered by a secondary hash. Keys at that first position are
   * skipped if their secondary hash is below this value.
   */
  readonly place: number;
  /** Approximate number of keys to return. */
  readonly limit: number;
}

/** Like `list-keys`, for the keys of one type. */
export interface ListKeysByTypeRequest extends Omit<ListKeysRequest, 'kind'> {
  readonly kind: 'list-typed-keys';
  /** The type's number in a record (u16). */
  readonly type: number;
}

export interface ListKeysReply extends Reply {
  readonly kind: 'listed-keys';
  /** The scan cursor (u53) at which the next page starts. It is 0 if all the requested ranges have been listed. */
  readonly next: number;
  readonly keys: readonly Uint8Array[];
}

/** Requests a page of live keys in name order, since protocol 6. */
export interface ListNamesRequest extends PositionsRequest {
  readonly kind: 'list-names';
  /** The names are at or above `from`, and below `to`. */
  readonly from: Uint8Array;
  readonly to?: Uint8Array | undefined;
  readonly isReverse: boolean;
  /** If present, the receiver starts the database's index if it is needed, and waits for it this long: u16. */
  readonly indexWaitMs?: number | undefined;
  /** The maximum number of keys to return: u16. */
  readonly limit: number;
  /** The wanted type's number in a record: u16. */
  readonly type?: number | undefined;
}

export interface ListNamesReply extends Reply {
  readonly kind: 'listed-names';
  readonly keys: readonly Uint8Array[];
  /** The last name that was examined. It is absent if the whole range has been listed. */
  readonly last?: Uint8Array | undefined;
}

/** Says that a database's index is in use, so that followers build theirs before they lead. Since protocol 6. */
export interface KeyIndexUseMessage extends MessageHeader {
  readonly kind: 'index-keys';
  readonly bucket: number;
}

/** Requests the number of keys, since protocol 6. The ranges consist of whole slots. */
export interface CountKeysRequest extends PositionsRequest {
  readonly kind: 'count-keys';
}

export interface CountKeysReply extends Reply {
  readonly kind: 'counted-keys';
  /** u53. */
  readonly count: number;
}

/** Requests a page of the live keys in one snapshot of one partition, since protocol 7. */
export interface ListSnapshotRequest extends PositionsRequest {
  readonly kind: 'list-snapshot';
  /** The `next` of the previous page, or 0: u53. The receiver takes a new snapshot unless it knows the token. */
  readonly token: number;
  /** Only the keys that match this glob pattern are listed. */
  readonly pattern: Uint8Array;
  /** Whether to read only the pattern's literal prefix, in name order. */
  readonly inNameOrder: boolean;
  /** Whether a leader takes the snapshot only after the partition's intents have been resolved. */
  readonly awaitsIntents: boolean;
  /** Whether the receiver only frees the token's snapshot, and replies with an empty last page. */
  readonly closes: boolean;
}

export interface ListSnapshotReply extends Reply {
  readonly kind: 'listed-snapshot';
  /** Whether the page is the first of a new snapshot, so that earlier pages must be discarded. */
  readonly isFirst: boolean;
  /** The token of the next page, or 0 after the last: u53. */
  readonly next: number;
  readonly keys: readonly Uint8Array[];
}

/** Starts a task on the rows of a search index, or asks again for its answer. Since protocol 7. */
export interface QueryIndexRequest extends PositionsRequest {
  readonly kind: 'query-index';
  /** A random number that identifies the task: u53. */
  readonly token: number;
  readonly task: Uint8Array;
}

export interface QueryIndexReply extends Reply {
  readonly kind: 'index-answer';
  readonly answer: Uint8Array;
}

export type ListingMessage =
  | ListKeysRequest
  | ListKeysByTypeRequest
  | ListKeysReply
  | ListNamesRequest
  | ListNamesReply
  | KeyIndexUseMessage
  | CountKeysRequest
  | CountKeysReply
  | ListSnapshotRequest
  | ListSnapshotReply
  | QueryIndexRequest
  | QueryIndexReply;
