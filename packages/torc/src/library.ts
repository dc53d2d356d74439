/**
 * The module `torc` runs Torc inside your process: `open` for an embedded database, and `cluster` for a multi-node ring
 * in tests. To connect to a server, use `torc/client`.
 */
import { Cluster, cluster, type ClusterOptions, type ClusterStart } from './cluster/cluster.ts';
import { open, Torc, type OpenOptions } from './embedded/torc.ts';

export { Cluster, cluster, open, Torc };
export type { ClusterOptions, ClusterStart, OpenOptions };
export type { ClusterNode, NodeState } from './cluster/cluster-node.ts';
export type { BucketOptions } from './embedded/buckets.ts';
export type { Listening, ListenOptions } from './embedded/listening.ts';
export type { Bytes, NodeBuffer, PlainBuffer } from '@torc/client/api/bytes';
export type { CallOptions } from '@torc/client/api/call';
export { Context } from '@torc/client/api/context';
export type { Applied, Met, Reading, Resolution } from '@torc/client/api/driver';
export { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
export type { Level } from '@torc/base/consistency-level';
export { latest, unionOfSets, type Resolver } from '@torc/client/api/resolvers';
export type { Session } from '@torc/client/api/session';
export type {
  BatchOperation,
  BatchResult,
  EvalOptions,
  GetOptions,
  KeyChangesOptions,
  KeysOptions,
  PutOptions,
  ScanOptions,
  Store,
  SubscribeOptions,
} from '@torc/client/api/store';
export type { ScriptValue } from '@torc/client/api/script-value';
export type { Message, Subscription } from '@torc/client/api/subscription';
export type { IncrementOptions, Transaction } from '@torc/client/api/views/atomic/transaction';
export type { WatchOptions } from '@torc/client/api/key-wait';
export type {
  ClearOptions,
  EntriesOptions,
  JsonPutOptions,
  JsonView,
  UpdateOptions,
  ValueChange,
  ViewChangesOptions,
  ViewRangeOptions,
} from '@torc/client/api/views/json-view';
export type { ExpiryOptions, PutManyOptions } from '@torc/client/api/views/backend';
export type { FieldType, FieldValue, Index, Indexes } from '@torc/client/api/views/indexes/declaration';
export type { Comparison, Condition, Filter } from '@torc/client/api/views/indexes/filter';
export type { FindOptions } from '@torc/client/api/views/indexes/matches';
export { DuplicateValue } from '@torc/client/api/views/indexes/claims';
export { InvalidValue } from '@torc/client/api/views/codec/invalid-value';
export type { EncodedViewOptions, ViewOptions } from '@torc/client/api/views/codec/json-codec';
export type { SchemaIssue, SchemaResult, StandardSchema } from '@torc/client/api/views/codec/standard-schema';
export type { CollectionView } from '@torc/client/api/views/collection-view';
export type { HashView } from '@torc/client/api/views/hash-view';
export type { ListView, PopOptions } from '@torc/client/api/views/list-view';
export type { SetView } from '@torc/client/api/views/set-view';
export type {
  MemberRangeOptions,
  RangeOptions,
  RankOptions,
  ScoredMember,
  SliceOptions,
  SortedSetView,
} from '@torc/client/api/views/sorted-set-view';
export type {
  AppendOptions,
  FollowOptions,
  StreamEntry,
  StreamInTransaction,
  StreamRangeOptions,
  StreamView,
} from '@torc/client/api/views/stream-view';
export type { ChangesOptions, FeedOptions } from '@torc/client/api/changes';
export type { ChangePage, KeyChange } from '@torc/client/api/feed-follower';
export type { Listing, ListingOptions } from '@torc/client/api/key-range';
export type { Bounds } from '@torc/client/api/views/bounds';
export type { SkipOptions } from '@torc/client/api/views/skip-invalid';
