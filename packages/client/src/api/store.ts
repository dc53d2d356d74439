/**
 * The library's key-value API, shared by an embedded node, an in-process cluster and a remote ring. It validates and
 * copies arguments, and handles contexts, siblings, timeouts and abort signals.
 */
import { CHANGES_OPTIONS, changesOf, type ChangesOptions, FEED_OPTIONS, type FeedOptions } from './changes.ts';
import type { ChangePage, KeyChange } from './feed-follower.ts';
import { expiringIncrementWords } from './views/atomic/scripts.ts';
import { type IncrementOptions, runTransaction, type Transaction } from './views/atomic/transaction.ts';
import { bufferOf, bytesOf, bytesToMapKey, type Bytes, type NodeBuffer, isByteArray } from './bytes.ts';
import { CALL_OPTIONS, type CallOptions, type CallTimeoutClock, type PendingCall } from './call.ts';
import { Context } from './context.ts';
import { Deadline } from './deadline.ts';
import type { Applied, Reading, Resolution, StoreDriver, WriteParameters } from './driver.ts';
import { TorcError } from './errors.ts';
import {
  type ItemFetcher,
  type Listing,
  LISTING_OPTIONS,
  listingOf,
  type ListingOptions,
  requirePrefix,
} from './key-range.ts';
import { WATCH_OPTIONS, type WatchOptions, watchKey } from './key-wait.ts';
import { checkArguments, checkOptions, type KnownOptions } from './options.ts';
import { rawCommandOf } from './raw-command.ts';
import type { Resolver } from './resolvers.ts';
import type { ScriptValue } from './script-value.ts';
import { Session } from './session.ts';
import { closedError, StoreCalls } from './store-calls.ts';
import { Subscription } from './subscription.ts';
import { EXPIRY_OPTIONS, type KeyCommand, type PutManyOptions, WRITE_OPTIONS } from './views/backend.ts';
import type { Bounds } from './views/bounds.ts';
import { countWord, durationWord, entriesOf, expiryWords, integerWord, nameBytes } from './views/command-words.ts';
import { HashView } from './views/hash-view.ts';
import { type EncodedViewOptions, JsonCodec, type ViewOptions } from './views/codec/json-codec.ts';
import { JsonView } from './views/json-view.ts';
import { ListView } from './views/list-view.ts';
import { SetView } from './views/set-view.ts';
import { SortedSetView } from './views/sorted-set-view.ts';
import { StoreBackend } from './views/store-backend.ts';
import { StreamView } from './views/stream-view.ts';

export interface GetOptions extends CallOptions {
  /** Merges siblings into one value. Without a resolver, a key with several values fails with `conflict`. */
  readonly resolver?: Resolver;
}

export interface PutOptions extends CallOptions {
  /**
   * The context of an earlier `read`: the write supersedes exactly the versions that were read. By default it
   * supersedes all versions that the node executing it has.
   */
  readonly context?: Context;
  /** Time to live in ms, a positive integer. */
  readonly expiresInMs?: number;
  /** Expiry as a Unix time in ms. Cannot be combined with `expiresInMs`. */
  readonly expiresAtMs?: number;
  /** Idempotency id of 1 to 64 bytes. Retries with the same id count as one write. */
  readonly id?: Bytes;
}

export interface ScanOptions extends Omit<CallOptions, 'timeoutMs'> {
  /** Return only the keys that start with this prefix. */
  readonly prefix?: Bytes;
  /** Timeout for each page of keys, in ms. */
  readonly timeoutMs?: number;
}

/** The options of `Store.keys`. Its bounds are whole keys, and must begin with the prefix. */
export interface KeysOptions extends ListingOptions, Bounds<Bytes> {
  /** Only keys that begin with this. */
  readonly prefix?: Bytes | undefined;
  /** Only keys of this type. */
  readonly type?: 'string' | 'hash' | 'list' | 'set' | 'zset' | 'stream' | 'ReJSON-RL' | undefined;
}

export interface EvalOptions extends CallOptions {
  /** The script's `KEYS`. In a sharded database, the script is faster if they share a hash tag. */
  readonly keys?: readonly Bytes[];
  /** The script's `ARGV`. */
  readonly args?: readonly (Bytes | number)[];
}

export interface SubscribeOptions extends Omit<CallOptions, 'level'> {
  /** Whether the names are glob patterns, such as `news:*`. Default: `false`. */
  readonly patterns?: boolean;
  /** Called when a network client has subscribed again after a lost connection. Messages in between were missed. */
  readonly onReconnect?: () => void;
}

/** One operation of `Store.batch`. */
export type BatchOperation =
  | ({ readonly do: 'get'; readonly key: Bytes } & Omit<GetOptions, keyof CallOptions>)
  | ({ readonly do: 'put'; readonly key: Bytes; readonly value: Bytes } & Omit<PutOptions, keyof CallOptions>)
  | { readonly do: 'delete'; readonly key: Bytes };

/** The result of one operation of a batch. A failed operation does not roll back the others. */
export type BatchResult =
  | { readonly do: 'get'; readonly value: NodeBuffer | undefined }
  | { readonly do: 'put'; readonly applied: Applied }
  | { readonly do: 'delete'; readonly removed: boolean }
  | { readonly do: 'failed'; readonly error: TorcError };

const GET_OPTIONS: KnownOptions<GetOptions> = { resolver: 'function', ...CALL_OPTIONS };
const UPDATE_OPTIONS: KnownOptions<Omit<PutOptions, 'context'>> = { id: 'other', ...WRITE_OPTIONS };
const PUT_OPTIONS: KnownOptions<PutOptions> = { context: 'other', ...UPDATE_OPTIONS };
const INCREMENT_OPTIONS: KnownOptions<IncrementOptions> = { expiresInMs: 'number', ...CALL_OPTIONS };
/** The options of `Store.changes`. */
export interface KeyChangesOptions extends ChangesOptions {
  /** Only keys that begin with this. */
  readonly prefix?: Bytes | undefined;
}

const KEY_CHANGES_OPTIONS: KnownOptions<KeyChangesOptions> = { prefix: 'other', ...CHANGES_OPTIONS };
const SCAN_OPTIONS: KnownOptions<ScanOptions> = { prefix: 'other', ...CALL_OPTIONS };
const KEYS_OPTIONS: KnownOptions<KeysOptions> = {
  type: 'string',
  prefix: 'other',
  gt: 'other',
  gte: 'other',
  lt: 'other',
  lte: 'other',
  ...LISTING_OPTIONS,
};
const EVAL_OPTIONS: KnownOptions<EvalOptions> = { keys: 'array', args: 'array', ...CALL_OPTIONS };
const PUBLISH_OPTIONS: KnownOptions<Omit<CallOptions, 'level'>> = { timeoutMs: 'number', signal: 'signal' };
const SUBSCRIBE_OPTIONS: KnownOptions<SubscribeOptions> = {
  patterns: 'boolean',
  onReconnect: 'function',
  ...PUBLISH_OPTIONS,
};
const OPERATION_FIELDS: { readonly [Operation in BatchOperation as Operation['do']]: KnownOptions<Operation> } = {
  get: { do: 'string', key: 'other', resolver: 'function' },
  put: { do: 'string', key: 'other', value: 'other', context: 'other', id: 'other', ...EXPIRY_OPTIONS },
  delete: { do: 'string', key: 'other' },
};

/** The limits and defaults of `Store`. Published in `docs/reference/limits.md`. */
export const STORE_LIMITS: {
  /** Maximum number of operations in a batch. */
  readonly batchOperations: number;
  /** Maximum number of a batch's operations that run concurrently. */
  readonly batchWindow: number;
  readonly idBytes: number;
} = { batchOperations: 4096, batchWindow: 256, idBytes: 64 };

export interface StoreOptions {
  /** Default timeout of a call, in ms. */
  readonly timeoutMs: number;
}

/**
 * The key-value API, returned by `open`, `cluster` and `connect`. Methods reject with a `TorcError`; any other error
 * indicates a bug.
 */
export class Store {
  readonly #driver: StoreDriver;
  readonly #calls: StoreCalls;
  readonly #backend: StoreBackend;
  readonly #subscriptions = new Set<Subscription>();

  /** @internal */
  constructor(driver: StoreDriver, clock: CallTimeoutClock, options: StoreOptions) {
    this.#driver = driver;
    this.#calls = new StoreCalls(driver, clock, options.timeoutMs);
    this.#backend = new StoreBackend(this.#calls);
  }

  /**
   * Returns a view of the JSON values whose keys start with `prefix`. Give their type as `json<Account>('account:')`,
   * or pass a schema, which also validates them. A view holds no resources.
   */
  json<T, Stored = unknown>(prefix: string, options: EncodedViewOptions<T, Stored>): JsonView<T>;
  json<T = unknown, Input = T>(prefix?: string, options?: ViewOptions<T, Input>): JsonView<T, Input>;
  json<T, Input>(prefix = '', options: ViewOptions<T, Input> = {}): JsonView<T, Input> {
    checkArguments('json', arguments, 2);
    nameBytes('prefix', prefix);
    return new JsonView(this.#backend, prefix, new JsonCodec(options));
  }

  /** Returns a view of a hash whose values are JSON. */
  hash<T, Stored = unknown>(key: string, options: EncodedViewOptions<T, Stored>): HashView<T>;
  hash<T = unknown, Input = T>(key: string, options?: ViewOptions<T, Input>): HashView<T, Input>;
  hash<T, Input>(key: string, options: ViewOptions<T, Input> = {}): HashView<T, Input> {
    checkArguments('hash', arguments, 2);
    return new HashView(this.#backend, key, new JsonCodec(options));
  }

  /** Returns a view of a list whose elements are JSON. */
  list<T, Stored = unknown>(key: string, options: EncodedViewOptions<T, Stored>): ListView<T>;
  list<T = unknown, Input = T>(key: string, options?: ViewOptions<T, Input>): ListView<T, Input>;
  list<T, Input>(key: string, options: ViewOptions<T, Input> = {}): ListView<T, Input> {
    checkArguments('list', arguments, 2);
    return new ListView(this.#backend, key, new JsonCodec(options));
  }

  /** Returns a view of a stream whose entries are JSON. */
  stream<T, Stored = unknown>(key: string, options: EncodedViewOptions<T, Stored>): StreamView<T>;
  stream<T = unknown, Input = T>(key: string, options?: ViewOptions<T, Input>): StreamView<T, Input>;
  stream<T, Input>(key: string, options: ViewOptions<T, Input> = {}): StreamView<T, Input> {
    checkArguments('stream', arguments, 2);
    return new StreamView(this.#backend, key, new JsonCodec(options));
  }

  /** Returns a view of a set of strings. To write a value, use `put`. */
  set<Member extends string = string>(key: string): SetView<Member> {
    // Users of Redis clients will try `set(key, value)`, which must not appear to succeed.
    if (arguments.length > 1)
      throw new TorcError('invalid', 'set(key) returns a view of a set: use put to write a value');
    return new SetView(this.#backend, key);
  }

  /** Returns a view of a sorted set of strings. */
  sortedSet<Member extends string = string>(key: string): SortedSetView<Member> {
    checkArguments('sortedSet', arguments, 1);
    return new SortedSetView(this.#backend, key);
  }

  /**
   * Runs `work`, commits all of its writes or none, and returns its result. If a value that it has read has changed
   * meanwhile, it runs again, so it must have no other side effects. If it throws, nothing is written. Conflicts are
   * retried until the timeout, and the last attempt may take as long again. Unless `options` has a timeout, it starts
   * anew whenever a transaction succeeds behind which this one waits. After `unknown`, it is not repeated.
   */
  async transaction<T>(work: (tx: Transaction) => T | Promise<T>, options: CallOptions = {}): Promise<T> {
    checkArguments('transaction', arguments, 1, CALL_OPTIONS);
    return runTransaction(this.#backend, work, options);
  }

  /** Adds an integer to a counter atomically, and returns the sum, rounded above 2^53. A missing key starts at 0. */
  async increment(key: Bytes, by = 1, options: IncrementOptions = {}): Promise<number> {
    checkArguments('increment', arguments, 2, INCREMENT_OPTIONS);
    const [name, amount] = [bytesOf('key', key), integerWord('the increment', by)];
    const words =
      options.expiresInMs === undefined
        ? ['INCRBY', name, amount]
        : expiringIncrementWords(name, amount, durationWord('expiresInMs', options.expiresInMs));
    return Number(await this.#calls.send('write', name, words, options));
  }

  /** Like `JsonView.watch`, for a value of any bytes. */
  watch(key: Bytes, options: WatchOptions = {}): AsyncGenerator<NodeBuffer | undefined, void, undefined> {
    const decode = (bytes: Uint8Array): NodeBuffer => Buffer.from(bytes);
    return watchKey(() => {
      checkArguments('watch', arguments, 1, WATCH_OPTIONS);
      return { calls: this.#calls, key: bytesOf('key', key), decode };
    }, options);
  }

  /** Returns the value of a key, or `undefined` if it does not exist. Siblings are merged with `options.resolver`. */
  async get(key: Bytes, options: GetOptions = {}): Promise<NodeBuffer | undefined> {
    checkArguments('get', arguments, 1, GET_OPTIONS);
    const reading = await this.#calls.run(options, false, (call) => this.#read(key, call));
    return resolveSiblingsToSingleValue(reading, options.resolver);
  }

  /** Returns all values of a key, and the context for a write that supersedes them. */
  async read(key: Bytes, options: CallOptions = {}): Promise<Reading> {
    checkArguments('read', arguments, 1, CALL_OPTIONS);
    return this.#calls.run(options, false, (call) => this.#read(key, call));
  }

  /** Writes a value. Resolves once it is durable on as many replicas as the consistency level requires. */
  async put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<Applied> {
    checkArguments('put', arguments, 2, PUT_OPTIONS);
    return this.#calls.run(options, true, (call) => this.#write(key, value, options, call));
  }

  /** Like `JsonView.putMany`, for keys and values of any bytes. */
  async putMany(entries: Iterable<readonly [key: Bytes, value: Bytes]>, options: PutManyOptions = {}): Promise<void> {
    checkArguments('putMany', arguments, 1, WRITE_OPTIONS);
    const expiry = expiryWords(options) ?? [];
    const prepare = (): KeyCommand[] =>
      entriesOf(entries).map(([key, value]) => ['SET', bytesOf('key', key), bytesOf('value', value), ...expiry]);
    await this.#backend.writeMany(prepare, options);
  }

  /** Deletes a key, and returns whether it had a value. */
  async delete(key: Bytes, options: CallOptions = {}): Promise<boolean> {
    checkArguments('delete', arguments, 1, CALL_OPTIONS);
    return this.#calls.run(options, true, (call) => this.#remove(key, call));
  }

  /**
   * Reads a key, passes its values to `change` once, and writes the result with the causal context of the read. It
   * works without a leader. This store's updates of one key run in turn, but unlike `JsonView.update`, they are not
   * atomic towards other stores. After two concurrent updates, a database with the conflict rule `siblings` returns
   * both values for the next reader to merge. One with the rule `latest` returns only one of them.
   */
  async update(
    key: Bytes,
    change: (values: readonly NodeBuffer[]) => Bytes,
    options: Omit<PutOptions, 'context'> = {},
  ): Promise<Applied> {
    checkArguments('update', arguments, 2, UPDATE_OPTIONS);
    const name = bytesToMapKey(bytesOf('key', key));
    const ownKey = ownBytes(key);
    return this.#calls.inTurn([name], new Deadline(this.#calls, options), async () => {
      const { values, context } = await this.#calls.run(options, false, (call) => this.#read(ownKey, call));
      const value = change(values);
      return this.#calls.run(options, true, (call) => this.#write(ownKey, value, { ...options, context }, call));
    });
  }

  /**
   * Runs operations concurrently and returns their results in the same order. Operations on the same key run in
   * sequence. The batch is not atomic, and the timeout applies to the whole batch.
   */
  async batch(operations: readonly BatchOperation[], options: CallOptions = {}): Promise<readonly BatchResult[]> {
    checkArguments('batch', arguments, 1, CALL_OPTIONS);
    const { batchOperations, batchWindow } = STORE_LIMITS;
    if (operations.length > batchOperations) {
      throw new TorcError('invalid', `the batch exceeds the limit of ${batchOperations} operations: nothing was done`);
    }
    const copied = operations.map(copyOf);
    const { clock, timeoutMs } = this.#calls;
    const endMs = clock.monotonicMs() + (options.timeoutMs ?? timeoutMs);
    if (this.#calls.isClosed) return copied.map(() => ({ do: 'failed', error: closedError() }));
    const run = (operation: BatchOperation): Promise<BatchResult> =>
      this.#runOperation(operation, { ...options, timeoutMs: endMs - clock.monotonicMs() });
    return this.#calls.runSteps(() => runSequentiallyPerKey(copied, ({ key }) => bytesToMapKey(key), batchWindow, run));
  }

  /**
   * Iterates over the keys in no particular order. A key that exists throughout the scan is returned at least once. A
   * key that is added or deleted during the scan may or may not be returned.
   */
  async *scan(options: ScanOptions = {}): AsyncGenerator<NodeBuffer, void, undefined> {
    checkArguments('scan', arguments, 0, SCAN_OPTIONS);
    const prefix = bytesOf('prefix', options.prefix ?? '');
    for await (const page of this.#calls.pages(prefix, options)) {
      for (const key of page) yield bufferOf(key);
    }
  }

  /**
   * Lists keys of all types in byte order. A key that exists throughout is listed exactly once. Like `JsonView.range`,
   * it may start the database's key index.
   */
  keys(options: KeysOptions = {}): Listing<NodeBuffer> {
    const fetch: ItemFetcher<NodeBuffer> = (keys) => keys.map((key) => [key, Buffer.from(key)]);
    return listingOf(() => {
      checkArguments('keys', arguments, 0, KEYS_OPTIONS);
      const prefix = bytesOf('prefix', options.prefix ?? '');
      const keyOf = (key: Bytes): Uint8Array => requirePrefix(bytesOf('key', key), prefix);
      const request = { prefix, type: options.type ?? undefined, options, keyOf };
      return { calls: this.#calls, request, fetch };
    }, options.cursor);
  }

  /** Starts the database's change feed, or changes how long it keeps its entries. */
  async startFeed(options: FeedOptions = {}): Promise<void> {
    checkArguments('startFeed', arguments, 0, FEED_OPTIONS);
    const keep = options.keepSeconds === undefined ? [] : ['KEEP', countWord('keepSeconds', options.keepSeconds)];
    await this.#calls.sendToAnyNode(['TORC.FEED', 'START', ...keep], options);
  }

  /** Stops the database's change feed. The loops of its readers fail. */
  async stopFeed(options: CallOptions = {}): Promise<void> {
    checkArguments('stopFeed', arguments, 0, CALL_OPTIONS);
    await this.#calls.sendToAnyNode(['TORC.FEED', 'STOP'], options);
  }

  /** Like `JsonView.changes`, for the names of keys of all types. Read their values at the level `strict`. */
  changes(options: KeyChangesOptions = {}): AsyncGenerator<ChangePage<KeyChange<NodeBuffer>>, void, undefined> {
    return changesOf(options, () => {
      checkArguments('changes', arguments, 0, KEY_CHANGES_OPTIONS);
      return {
        calls: this.#calls,
        prefix: bytesOf('prefix', options.prefix ?? ''),
        fetch: (all) =>
          Promise.resolve({
            fetched: all.map(({ event, key }) => ({ event, key: Buffer.from(key) })),
            count: all.length,
          }),
      };
    });
  }

  /** Checks whether a write that failed with `UnknownOutcome` was applied. Pass the `id` of that error. */
  async resolve(key: Bytes, id: string, options: CallOptions = {}): Promise<Resolution> {
    checkArguments('resolve', arguments, 2, CALL_OPTIONS);
    return this.#calls.run(options, false, (call) =>
      this.#calls.submit(call, [], () => this.#driver.resolve(bytesOf('key', key), id, call)),
    );
  }

  /**
   * Runs a Lua script atomically, as `EVAL` does, and returns its result. If the script raises or returns an error, the
   * call fails with the code `script`, and the script's earlier writes stay.
   */
  async eval(script: Bytes, options: EvalOptions = {}): Promise<ScriptValue> {
    checkArguments('eval', arguments, 1, EVAL_OPTIONS);
    return this.#calls.run(options, true, (call) => {
      const keys = (options.keys ?? []).map((key) => bytesOf('key', key));
      const args = (options.args ?? []).map((arg) => bytesOf('argument', typeof arg === 'number' ? String(arg) : arg));
      const source = bytesOf('script', script);
      return this.#calls.submit(call, keys, () => this.#driver.eval(source, keys, args, call));
    });
  }

  /**
   * Sends any Redis command that does not depend on the state of a connection, such as `['HSET', 'user:7', 'name',
   * 'Ada']`, and returns its reply in the form of RESP2. An error reply fails the call. The command counts as a write:
   * if its reply is lost, it is not repeated, and the call fails with `unknown`. A blocking command needs a `timeoutMs`
   * above its own timeout.
   */
  async command(words: readonly (Bytes | number)[], options: CallOptions = {}): Promise<ScriptValue> {
    checkArguments('command', arguments, 1, CALL_OPTIONS);
    return this.#calls.run(options, true, (call) => {
      const command = rawCommandOf(words);
      const send = (): ScriptValue | Promise<ScriptValue> => this.#driver.command(command, call);
      // Any argument may be a key.
      const keys = command.words.slice(1);
      return command.mayBlock ? this.#calls.inOrder(call, keys, send) : this.#calls.submit(call, keys, send);
    });
  }

  /**
   * Sends a message to the subscribers of a channel on all nodes, and returns their number. Channels do not belong to a
   * bucket. Messages are not stored, and arrive at most once.
   */
  async publish(channel: Bytes, message: Bytes, options: Omit<CallOptions, 'level'> = {}): Promise<number> {
    checkArguments('publish', arguments, 2, PUBLISH_OPTIONS);
    return this.#calls.run(options, true, (call) =>
      this.#calls.submit(call, [], () =>
        this.#driver.publish(bytesOf('channel', channel), bytesOf('message', message), call),
      ),
    );
  }

  /**
   * Subscribes to one or more channels, and resolves when the subscription is active. The timeout and the abort signal
   * apply only until then. A network client uses one connection for each subscription, and replaces it if it is lost.
   */
  async subscribe(channels: Bytes | readonly Bytes[], options: SubscribeOptions = {}): Promise<Subscription> {
    checkArguments('subscribe', arguments, 1, SUBSCRIBE_OPTIONS);
    const names = [channels].flat().map((name) => bytesOf('channel', name));
    if (names.length === 0) throw new TorcError('invalid', 'a subscription needs at least one channel');
    const topics = { names, arePatterns: options.patterns === true };
    const subscription = new Subscription(options.onReconnect);
    this.#subscriptions.add(subscription);
    subscription.sink.whenEnded(() => this.#subscriptions.delete(subscription));
    try {
      await this.#calls.run(options, false, (call) => this.#driver.subscribe(topics, subscription.sink, call));
      return subscription;
    } catch (error) {
      subscription.close();
      throw error;
    }
  }

  /** Creates a session, which guarantees read-your-writes and monotonic reads for each key. */
  session(): Session {
    checkArguments('session', arguments, 0);
    return new Session(this);
  }

  /**
   * Lets pending reads and writes finish, each within its timeout, and then releases the store's resources.
   * Subscriptions and watches end at once. Waiting pops fail with `closed`, as do updates and transactions that have
   * not sent their commit. It is safe to call more than once.
   */
  async close(): Promise<void> {
    checkArguments('close', arguments, 0);
    for (const subscription of this.#subscriptions) subscription.close();
    return this.#calls.close();
  }

  /** Closes the store at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #read(key: Bytes, call: PendingCall): Reading | Promise<Reading> {
    const name = bytesOf('key', key);
    return this.#calls.submit(call, [name], () => this.#driver.read(name, call));
  }

  #write(key: Bytes, value: Bytes, options: PutOptions, call: PendingCall): Applied | Promise<Applied> {
    const [name, bytes, how] = [bytesOf('key', key), bytesOf('value', value), writeParametersOf(options)];
    return this.#calls.submit(call, [name], () => this.#driver.write(name, bytes, how, call));
  }

  #remove(key: Bytes, call: PendingCall): boolean | Promise<boolean> {
    const name = bytesOf('key', key);
    return this.#calls.submit(call, [name], () => this.#driver.remove(name, call));
  }

  async #runOperation(operation: BatchOperation, options: CallOptions): Promise<BatchResult> {
    try {
      // Do not start an operation after the batch's deadline.
      if (!((options.timeoutMs ?? 1) > 0))
        throw new TorcError('timed-out', 'the batch timed out before this operation started');
      const all = { ...operation, ...options };
      const run = <T>(work: (call: PendingCall) => T | Promise<T>): Promise<T> =>
        this.#calls.runStep(all, operation.do !== 'get', work);
      switch (all.do) {
        case 'get':
          return {
            do: 'get',
            value: resolveSiblingsToSingleValue(await run((call) => this.#read(all.key, call)), all.resolver),
          };
        case 'put':
          return { do: 'put', applied: await run((call) => this.#write(all.key, all.value, all, call)) };
        case 'delete':
          return { do: 'delete', removed: await run((call) => this.#remove(all.key, call)) };
      }
    } catch (error) {
      if (!(error instanceof TorcError)) throw error;
      return { do: 'failed', error };
    }
  }
}

/** Reduces the values of a read to the single value that `get` returns. */
export function resolveSiblingsToSingleValue(
  { values }: Reading,
  resolver: Resolver | undefined,
): NodeBuffer | undefined {
  const [first, ...others] = values;
  if (first === undefined) return undefined;
  if (resolver !== undefined) return bufferOf(resolver([first, ...others]));
  if (others.length === 0) return first;
  throw new TorcError('conflict', `the key has ${values.length} concurrent values: use read(), or pass a resolver`);
}

function writeParametersOf({ context, expiresInMs, expiresAtMs, id }: PutOptions): WriteParameters {
  // A context may come from another copy of this library, so it is not recognized by its class.
  if (context !== undefined && typeof context?.covers !== 'function')
    throw new TorcError('invalid', 'the option context must be that of a read, or the result of Context.parse');
  for (const ms of [expiresInMs, expiresAtMs]) {
    if (ms === undefined || (Number.isSafeInteger(ms) && ms > 0)) continue;
    throw new TorcError('invalid', 'expiresInMs and expiresAtMs must be positive integers');
  }
  if (expiresInMs !== undefined && expiresAtMs !== undefined) {
    throw new TorcError('invalid', 'expiresInMs and expiresAtMs cannot be used together');
  }
  const idBytes = id === undefined ? undefined : bytesOf('id', id);
  if (idBytes !== undefined && (idBytes.length === 0 || idBytes.length > STORE_LIMITS.idBytes)) {
    throw new TorcError('invalid', `the id must be 1 to ${STORE_LIMITS.idBytes} bytes long`);
  }
  return { context, expiresInMs, expiresAtMs, id: idBytes };
}

/** Copies the operation's arrays, because the caller may modify them before the operation runs. */
function copyOf(operation: BatchOperation): BatchOperation & { readonly key: Uint8Array } {
  if (!Object.hasOwn(OPERATION_FIELDS, operation.do)) {
    throw new TorcError('invalid', "the field do of a batch's operation must be get, put or delete: nothing was done");
  }
  checkOptions(`a batch's ${operation.do}`, operation, OPERATION_FIELDS[operation.do]);
  const key = bytesOf('key', operation.key);
  if (operation.do !== 'put') return { ...operation, key };
  const id = operation.id === undefined ? {} : { id: ownBytes(operation.id) };
  return { ...operation, key, value: ownBytes(operation.value), ...id };
}

/** Copies a byte array. Other types pass through, and are validated when the operation runs. */
function ownBytes(bytes: Bytes): Bytes {
  return isByteArray(bytes) ? new Uint8Array(bytes) : bytes;
}

/** Runs up to `window` operations concurrently. Operations on the same key run in sequence, in the given order. */
export async function runSequentiallyPerKey<O, R>(
  operations: readonly O[],
  nameOf: (operation: O) => string,
  window: number,
  run: (operation: O, at: number) => Promise<R>,
): Promise<readonly R[]> {
  const chains = Map.groupBy(operations.keys(), (at) => nameOf(operations[at] as O));
  const results = new Array<R>(operations.length);
  const waiting = [...chains.values()];
  let next = 0;
  const lane = async (): Promise<void> => {
    for (let chain = waiting[next++]; chain !== undefined; chain = waiting[next++]) {
      for (const at of chain) results[at] = await run(operations[at] as O, at);
    }
  };
  await Promise.all(Array.from({ length: Math.min(window, waiting.length) }, lane));
  return results;
}
