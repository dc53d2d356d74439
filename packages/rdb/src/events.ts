/**
 * The contents of an RDB file or a DUMP payload, as a sequence of events that does not depend on the encoding.
 *
 *     file       = header (aux | library | omitted | key)*
 *     key        = string | skipped | begin content* (end | skipped)
 *     content    = elements | fields | scores | document | stream
 *     stream     = entries* stream-state (group (consumer pending*)*)*
 *
 * `omitted` may also occur among a key's content. A collection may have no content; only a stream exists in that case.
 * Byte arrays stay valid, but they may be views of larger buffers, so copy those that are kept for long.
 */
import type { RdbFormat } from './format.ts';

export type CollectionType = 'list' | 'set' | 'zset' | 'hash' | 'stream' | 'json';

export interface RdbKey {
  readonly db: number;
  readonly name: Uint8Array;
  /** Unix time, which may be in the past. */
  readonly expiresAtMs: number | undefined;
}

export interface HashField {
  readonly field: Uint8Array;
  readonly value: Uint8Array;
  /** Unix time, which may be in the past. */
  readonly expiresAtMs: number | undefined;
}

export interface ScoredMember {
  readonly member: Uint8Array;
  /** Never NaN. */
  readonly score: number;
}

export interface EntryId {
  readonly ms: bigint;
  readonly sequence: bigint;
}

export interface StreamEntry {
  readonly id: EntryId;
  /** Fields and their values, alternating. */
  readonly strings: readonly Uint8Array[];
}

export interface StreamState {
  readonly lastId: EntryId;
  readonly maxDeletedId: EntryId;
  readonly entriesAdded: bigint;
  /** Set if the source predates Redis 7, and has no counters. `entriesAdded` and `entriesRead` are then estimates. */
  readonly isEstimated?: boolean;
}

export interface ConsumerGroupState {
  readonly name: Uint8Array;
  readonly lastDeliveredId: EntryId;
  readonly entriesRead: bigint | undefined;
}

export interface ConsumerState {
  readonly name: Uint8Array;
  readonly seenAtMs: number;
}

/** A delivered but unacknowledged stream entry. The entry may since have been deleted from the stream. */
export interface PendingEntry {
  readonly id: EntryId;
  readonly deliveredAtMs: number;
  readonly deliveries: bigint;
}

/** The whole content of a key of the type `json`. It has not been validated: see `canonicalTextOf`. */
export interface DocumentEvent {
  readonly kind: 'document';
  readonly bytes: Uint8Array;
  readonly isCbor: boolean;
}

/** A batch has at most 1,024 items, and ends with the item that takes it past 1 MiB. It is never empty. */
export type CollectionItemsEvent =
  /** The elements of a list from left to right, or the members of a set. */
  | { readonly kind: 'elements'; readonly elements: readonly Uint8Array[] }
  | { readonly kind: 'fields'; readonly fields: readonly HashField[] }
  | { readonly kind: 'scores'; readonly members: readonly ScoredMember[] }
  | DocumentEvent
  /** In ascending order of IDs. */
  | { readonly kind: 'entries'; readonly entries: readonly StreamEntry[] }
  | ({ readonly kind: 'stream-state' } & StreamState)
  | ({ readonly kind: 'group' } & ConsumerGroupState)
  /**
   * A consumer of the latest group. Entries that XNACK has released belong to no consumer; they are listed under one
   * with an empty name, which may then occur twice.
   */
  | ({ readonly kind: 'consumer' } & ConsumerState)
  /** Pending entries of the latest consumer. */
  | { readonly kind: 'pending'; readonly entries: readonly PendingEntry[] };

/** A key that cannot be read. After `begin`, it replaces `end`, and the content so far must be discarded. */
export interface SkippedKey {
  readonly kind: 'skipped';
  readonly key: RdbKey;
  readonly reason: 'module' | 'unsupported-type' | 'too-large' | 'unreadable';
  /** A noun phrase for messages, such as "a value of the module type MBbloom--". */
  readonly detail: string;
}

/** Data that is left out, although its key, if it has one, is read. */
export interface UnsupportedDataOmittedEvent {
  readonly kind: 'omitted';
  readonly key: RdbKey | undefined;
  /** A noun phrase for messages. */
  readonly detail: string;
}

export type KeyValueParseEvent =
  | { readonly kind: 'string'; readonly key: RdbKey; readonly value: Uint8Array }
  | { readonly kind: 'begin'; readonly key: RdbKey; readonly type: CollectionType }
  | CollectionItemsEvent
  | { readonly kind: 'end' }
  | SkippedKey
  | UnsupportedDataOmittedEvent;

export type RdbEvent =
  | ({ readonly kind: 'header' } & RdbFormat)
  /** A property of the file, such as `redis-ver`, `repl-id` or `repl-stream-db`. Both texts are Latin-1. */
  | { readonly kind: 'aux'; readonly name: string; readonly value: string }
  /** The source of a function library, as `FUNCTION LOAD` takes it. */
  | { readonly kind: 'library'; readonly code: Uint8Array }
  | KeyValueParseEvent;
