/** The module `torc/client` is the network client for a Torc server or ring. It does not load the storage engine. */
import process from 'node:process';
import type { Store } from '@torc/client/api/store';
import { CONNECT_OPTIONS, connectOnPlatform, type ConnectOptions, TLS_OPTIONS } from '@torc/client/connect';
import { TorcError } from '@torc/client/api/errors';
import { checkOptions } from '@torc/client/api/options';
import { parseRedisUrl } from '@torc/client/connection/redis-url';
import { NODE_JS_PLATFORM, tlsContextOf } from '@torc/client/socket';
import { readPasswordFile, TextFileError } from '@torc/server/process/text-file';

/**
 * Connects to a ring or a standalone node. The client discovers the other nodes from the given ones, and follows
 * topology changes. A string argument is short for `{ url }`.
 */
export async function connect(options: ConnectOptions | string = {}): Promise<Store> {
  if (arguments[1] !== undefined) throw new TorcError('invalid', 'connect takes one argument: { url, ...options }');
  const { passwordFile, ...given }: ConnectOptions = typeof options === 'string' ? { url: options } : checked(options);
  const url = given.url ?? (given.nodes === undefined ? process.env['TORC_URL'] || undefined : undefined);
  const password = given.password ?? (passwordFile === undefined ? undefined : passwordIn(passwordFile));
  if (typeof given.tls === 'object') tlsContextOf(given.tls);
  return connectOnPlatform(NODE_JS_PLATFORM, { ...given, url, password });
}

function checked(given: ConnectOptions): ConnectOptions {
  const options = withoutAddressOfUrl(given);
  checkOptions('connect', options, CONNECT_OPTIONS);
  if (typeof (options.tls ?? false) !== 'boolean') checkOptions("connect's tls", options.tls, TLS_OPTIONS);
  if (typeof options.password === 'string' && typeof options.passwordFile === 'string')
    throw new TorcError('invalid', 'the options password and passwordFile cannot be used together');
  return options;
}

/** The result of `listen` may be passed as it is. Its `host` and `port` only repeat its URL. */
function withoutAddressOfUrl(options: ConnectOptions): ConnectOptions {
  const { host, port, ...others }: ConnectOptions & { host?: unknown; port?: unknown } = { ...options };
  const url = typeof others.url === 'string' ? parseRedisUrl(others.url) : undefined;
  return url !== undefined && host === url.host && port === url.port ? others : options;
}

function passwordIn(path: string): string {
  try {
    return readPasswordFile(path);
  } catch (error) {
    if (!(error instanceof TextFileError)) throw error;
    throw new TorcError('invalid', error.message);
  }
}

export type { ConnectOptions };
export type { TlsOptions } from '@torc/client/connection/setup';
export type { Bytes, NodeBuffer, PlainBuffer } from '@torc/client/api/bytes';
export type { CallOptions } from '@torc/client/api/call';
export { Context } from '@torc/client/api/context';
export type { Applied, Met, Reading, Resolution } from '@torc/client/api/driver';
export { TorcError };
export { UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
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
  SubscribeOptions,
} from '@torc/client/api/store';
export type { ScriptValue } from '@torc/client/api/script-value';
export type { Message, Subscription } from '@torc/client/api/subscription';
export type { Store };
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
export type { FieldType, FieldValue, Index, Indexes } from '@torc/client/api/views/indexes/declaration';
export type { Comparison, Condition, Filter } from '@torc/client/api/views/indexes/filter';
export type { FindOptions } from '@torc/client/api/views/indexes/matches';
export { DuplicateValue } from '@torc/client/api/views/indexes/claims';
export type { ExpiryOptions, PutManyOptions } from '@torc/client/api/views/backend';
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
