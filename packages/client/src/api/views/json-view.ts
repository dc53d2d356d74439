/** Typed access to the strings whose keys share a prefix. Each holds one JSON text. */
import { CHANGES_OPTIONS, changesOf, type ChangesOptions } from '../changes.ts';
import type { ChangePage, FeedSource } from '../feed-follower.ts';
import type { Transaction } from './atomic/transaction.ts';
import { bytesOf, utf8TextOf } from '../bytes.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { KnownOptions } from '../options.ts';
import { TorcError } from '../errors.ts';
import {
  type ItemFetcher,
  type KeyRangeRequest,
  type Listing,
  LISTING_OPTIONS,
  listingOf,
  listingOfPages,
  type ListingOptions,
  pagesOfKeys,
} from '../key-range.ts';
import { WATCH_OPTIONS, type WatchOptions, watchKey } from '../key-wait.ts';
import type { ScriptValue } from '../script-value.ts';
import {
  type Change,
  type ExpiryOptions,
  type KeyCommand,
  type PendingCommand,
  type PutManyOptions,
  type ViewBackend,
  WRITE_OPTIONS,
} from './backend.ts';
import { type Bounds, BOUNDS_OPTIONS } from './bounds.ts';
import { durationWord, entriesOf, expiryWords } from './command-words.ts';
import { bytesIn } from './replies.ts';
import type { Codec } from './codec/json-codec.ts';
import { checkedCodec } from './indexes/checked-codec.ts';
import { Declaration, type FieldsOf, type Indexes, type OnlyFieldsOf } from './indexes/declaration.ts';
import { type Filter, queryOf } from './indexes/filter.ts';
import {
  countMatches,
  FIND_OPTIONS,
  type FindOptions,
  type Match,
  MatchPages,
  type SortableNames,
} from './indexes/matches.ts';
import { UniqueBackend } from './indexes/unique-backend.ts';
import { PageSizer } from './page-sizer.ts';
import { type SkipOptions, skipperOf } from './skip-invalid.ts';
import { type StoreBackend, totalDeleted } from './store-backend.ts';

/** The options of `JsonView.put`. */
export interface JsonPutOptions extends CallOptions, ExpiryOptions {
  /** Writes only if the key does not exist. Default: `false`. */
  readonly ifAbsent?: boolean;
}

const PUT_OPTIONS: KnownOptions<JsonPutOptions> = { ifAbsent: 'boolean', ...WRITE_OPTIONS };

/** The options of `JsonView.entries`. */
export interface EntriesOptions extends CallOptions, SkipOptions {}

const ENTRIES_OPTIONS: KnownOptions<EntriesOptions> = { onInvalid: 'function', ...CALL_OPTIONS };

/** The options of `JsonView.range`. Its bounds are ids. */
export interface ViewRangeOptions extends ListingOptions, Bounds, SkipOptions {
  /** Only ids that begin with this. */
  readonly prefix?: string | undefined;
}

/** The options of `JsonView.clear`. Its bounds are ids. A bound or a prefix that is `undefined` is an error. */
export interface ClearOptions extends CallOptions, Bounds {
  /** Only ids that begin with this. */
  readonly prefix?: string | undefined;
}

const ID_RANGE_OPTIONS = { prefix: 'string', ...BOUNDS_OPTIONS } as const;
const RANGE_OPTIONS: KnownOptions<ViewRangeOptions> = {
  onInvalid: 'function',
  ...ID_RANGE_OPTIONS,
  ...LISTING_OPTIONS,
};
const CLEAR_OPTIONS: KnownOptions<ClearOptions> = { ...ID_RANGE_OPTIONS, ...CALL_OPTIONS };

/** The options of `JsonView.changes`. */
export interface ViewChangesOptions extends ChangesOptions, SkipOptions {}

const VIEW_CHANGES_OPTIONS: KnownOptions<ViewChangesOptions> = { onInvalid: 'function', ...CHANGES_OPTIONS };

/** An id and its current value, if it has one. */
export type ValueChange<T> = [id: string, value: T | undefined];

/** `id` is `undefined` if the key is not text, and `entry` also if it has no valid value. */
interface ReadValue<T> {
  readonly key: Uint8Array;
  readonly id: string | undefined;
  readonly entry: [id: string, value: T] | undefined;
}

/** The options of `JsonView.update`. Without an expiry, the key keeps the one that it has. */
export interface UpdateOptions extends CallOptions, ExpiryOptions {}

/**
 * JSON values under a key prefix, created by `Store.json`. A value's key is the prefix followed by its id. Reads return
 * `T`, and writes take `Input`, which differs only if the schema has defaults or transformations. `Fields` has
 * the fields that `withIndexes` has declared.
 */
export class JsonView<T, Input = T, Fields = unknown> {
  readonly prefix: string;
  readonly #backend: ViewBackend;
  readonly #codec: Codec<T, Input>;
  readonly #declaration: Declaration | undefined;

  /** @internal */
  constructor(backend: ViewBackend, prefix: string, codec: Codec<T, Input>, declaration?: Declaration) {
    this.prefix = prefix;
    this.#backend = backend;
    this.#codec = codec;
    this.#declaration = declaration;
  }

  /**
   * Returns a view of the same values that can `find` and `count` them by these fields. It sends nothing: the first
   * query creates the index. Each declaration has its own, so processes with different ones do not disturb each other.
   * A write fails with `InvalidValue` if a declared field has another type, or if the schema converts or computes it.
   *
   * With a `unique` field, every write is a transaction, and fails with `DuplicateValue` if another id holds the
   * field's value. An id holds it from a write through such a view until it is deleted, expires or has another value.
   * Values that were written earlier or in other ways are not checked and hold nothing, until they are written through
   * this view, as by `update(id, (value) => value)`. In a database that evicts, a new unique value fails with
   * `invalid`.
   */
  withIndexes<const Declared extends Indexes<T>>(
    indexes: Declared & OnlyFieldsOf<T, Declared>,
  ): JsonView<T, Input, FieldsOf<T, Declared>> {
    this.#backend.checkArguments('withIndexes', arguments, 1);
    const store = this.#backend.store('withIndexes');
    if (this.#declaration !== undefined)
      throw new TorcError('invalid', 'the view already has indexes: declare all fields in one call of withIndexes');
    const declaration = new Declaration(this.prefix, indexes);
    const backend = UniqueBackend.ifNeeded(store, declaration);
    return new JsonView(backend, this.prefix, checkedCodec(this.#codec, declaration), declaration);
  }

  /** Returns the value, or `undefined` if the key does not exist. */
  async get(id: string, options: CallOptions = {}): Promise<T | undefined> {
    this.#backend.checkArguments('get', arguments, 1, CALL_OPTIONS);
    const deadline = this.#backend.deadline(options);
    return deadline.limit(this.#decode(await this.#backend.read(['GET', this.#key(id)], options), id));
  }

  /** Returns the values in the order of `ids`, as of one instant unless the level may run without a leader. */
  async getMany(ids: readonly string[], options: CallOptions = {}): Promise<(T | undefined)[]> {
    this.#backend.checkArguments('getMany', arguments, 1, CALL_OPTIONS);
    const deadline = this.#backend.deadline(options);
    const asked = [...ids];
    const keys = asked.map((id) => this.#key(id));
    const replies = await this.#backend.readMany(keys, options);
    return deadline.limit(Promise.all(asked.map(async (id, at) => this.#decode(replies[at], id))));
  }

  async has(id: string, options: CallOptions = {}): Promise<boolean> {
    this.#backend.checkArguments('has', arguments, 1, CALL_OPTIONS);
    return (await this.#backend.read(['EXISTS', this.#key(id)], options)) === 1;
  }

  /** Replaces the value and its expiry. Returns `false` only if `ifAbsent` is set and the key exists. */
  async put(id: string, value: Input, options: JsonPutOptions = {}): Promise<boolean> {
    this.#backend.checkArguments('put', arguments, 2, PUT_OPTIONS);
    const prepare = (): PendingCommand => {
      const expiry = expiryWords(options) ?? [];
      return this.#setCommand(id, value, options.ifAbsent === true ? ['NX', ...expiry] : expiry);
    };
    return (await this.#backend.write(prepare, options)) !== null;
  }

  /**
   * Writes pairs of an id and a value, all or none. It has the size limits of one command, so load more data with
   * several calls. At a level that may run without a leader it is not atomic, and a failure after the first write has
   * the code `unknown`.
   */
  async putMany(entries: Iterable<readonly [id: string, value: Input]>, options: PutManyOptions = {}): Promise<void> {
    this.#backend.checkArguments('putMany', arguments, 1, WRITE_OPTIONS);
    const prepare = (): PendingCommand[] => {
      const expiry = expiryWords(options) ?? [];
      return entriesOf(entries).map(([id, value]) => this.#setCommand(id, value, expiry));
    };
    await this.#backend.writeMany(prepare, options);
  }

  /** Deletes the key, and returns whether it existed. */
  async delete(id: string, options: CallOptions = {}): Promise<boolean> {
    this.#backend.checkArguments('delete', arguments, 1, CALL_OPTIONS);
    return (await this.#backend.write(() => ['DEL', this.#key(id)], options)) === 1;
  }

  /** Sets the key's time to live, and returns whether the key exists. */
  async expire(id: string, expiresInMs: number, options: CallOptions = {}): Promise<boolean> {
    this.#backend.checkArguments('expire', arguments, 2, CALL_OPTIONS);
    const prepare = (): KeyCommand => ['PEXPIRE', this.#key(id), durationWord('expiresInMs', expiresInMs)];
    return (await this.#backend.write(prepare, options)) === 1;
  }

  /**
   * Changes a value atomically, and returns the new one. `change` is called again if another client has written the key
   * meanwhile, so it must have no side effects. If it throws or returns `undefined`, the key stays as it is.
   * The parts that it does not change keep their stored form. A property that the schema strips stays at the top level,
   * and in an object that `change` returns, copies with a spread, or replaces by one with the same `id`.
   */
  update(id: string, change: (value: T | undefined) => Input | Promise<Input>, options?: UpdateOptions): Promise<T>;
  update(
    id: string,
    change: (value: T | undefined) => Input | undefined | Promise<Input | undefined>,
    options?: UpdateOptions,
  ): Promise<T | undefined>;
  async update(
    id: string,
    change: (value: T | undefined) => Input | undefined | Promise<Input | undefined>,
    options: UpdateOptions = {},
  ): Promise<T | undefined> {
    this.#backend.checkArguments('update', arguments, 2, WRITE_OPTIONS);
    const apply: Change<T | undefined>['apply'] = async (old) => {
      const bytes = await this.#codec.update(old, this.prefix + id, change);
      // Decode again, because `change` may have modified its argument, and may keep its result.
      const current = bytes ?? old;
      const result = current && (await this.#codec.decode(current, this.prefix + id));
      return bytes === undefined ? { result } : { bytes, result };
    };
    const prepare = (): Change<T | undefined> => ({
      key: this.#key(id),
      expiry: expiryWords(options) ?? ['KEEPTTL'],
      apply,
    });
    return this.#backend.update(prepare, options);
  }

  /**
   * Lists ids and values in the byte order of the ids. For example, `{ reverse: true, limit: 20 }` gives the last
   * twenty. It skips keys that hold collections. The first call starts the database's key index, unless the prefix has
   * a hash tag, and waits for it, for at most `timeoutMs` if that is given.
   */
  range(options: ViewRangeOptions = {}): Listing<[id: string, value: T]> {
    return listingOf(() => {
      this.#backend.checkArguments('range', arguments, 0, RANGE_OPTIONS);
      const store = this.#backend.store('range');
      const request = this.#keysIn(options);
      return { calls: store.calls, request, fetch: this.#entryFetcher(store, options) };
    }, options.cursor);
  }

  /**
   * Iterates over all ids and values, and skips keys that hold collections. It works like `range` if it can. Otherwise
   * it scans the whole database, in no particular order. The timeout applies to each page.
   */
  async *entries(options: EntriesOptions = {}): AsyncGenerator<[id: string, value: T], void, undefined> {
    this.#backend.checkArguments('entries', arguments, 0, ENTRIES_OPTIONS);
    const store = this.#backend.store('entries');
    const fetch = this.#entryFetcher(store, options);
    for await (const keys of pagesOfKeys(store.calls, this.#keysIn(options)))
      for await (const [, entry] of fetch(keys)) yield entry;
  }

  /**
   * Deletes the values in a range of ids, by default all, and returns their number. Keys that hold collections stay,
   * and so may those that are written meanwhile. It works in batches: a failure after the first has the code `unknown`.
   */
  async clear(options: ClearOptions = {}): Promise<number> {
    this.#backend.checkArguments('clear', arguments, 0, CLEAR_OPTIONS);
    // A bound that is missing by mistake, as in `{ lt: config.cutoff }`, must not widen the range.
    for (const name of Object.keys(ID_RANGE_OPTIONS) as (keyof typeof ID_RANGE_OPTIONS)[]) {
      if (name in options && typeof options[name] !== 'string')
        throw new TorcError('invalid', `the option ${name} of clear is ${options[name]}: omit it to set no limit`);
    }
    const store = this.#backend.store('clear');
    const deleter = this.#backend instanceof UniqueBackend ? this.#backend : store;
    return totalDeleted(deleter.deletePages(pagesOfKeys(store.calls, this.#keysIn(options)), options));
  }

  /**
   * Lists the ids and values that match the filter, by default all, in the order of `orderBy` and then of their ids.
   * Paging by `cursor` returns each value that stays unchanged exactly once. Every page tests all remaining matches on
   * the nodes. Queries see the stored JSON, without the schema's defaults. A value that is not well-formed JSON, or in
   * which a declared field has another type, fails every query with `invalid`, even with `onInvalid`. The error names
   * its key.
   */
  find(filter?: Filter<Fields>, options: FindOptions<SortableNames<Fields>> = {}): Listing<[id: string, value: T]> {
    return listingOfPages(() => {
      this.#backend.checkArguments('find', arguments, 1, FIND_OPTIONS);
      const store = this.#backend.store('find');
      const pages = new MatchPages(store.calls, queryOf(this.#declared('find'), filter), options);
      return { limit: options.limit, pages, fetch: (matches) => this.#entriesOf(store, matches, options) };
    }, options?.cursor);
  }

  /** Returns the number of values that match the filter, by default all. It reads them as `find` does. */
  async count(filter?: Filter<Fields>, options: CallOptions = {}): Promise<number> {
    this.#backend.checkArguments('count', arguments, 1, CALL_OPTIONS);
    return countMatches(this.#backend.store('count').calls, queryOf(this.#declared('count'), filter), options);
  }

  /**
   * Yields the present values and then every change, from the database's change feed. Each change is an id and its
   * current value, or `undefined` if it has none, or an invalid one that `onInvalid` has reported. It waits through
   * failures, and lists the values again if the feed cannot name the changes. It ends with its loop, its signal or the
   * store.
   */
  changes(options: ViewChangesOptions = {}): AsyncGenerator<ChangePage<ValueChange<T>>, void, undefined> {
    return changesOf(options, (reads) => {
      this.#backend.checkArguments('changes', arguments, 0, VIEW_CHANGES_OPTIONS);
      const store = this.#backend.store('changes');
      const readValues = this.#valueReader(store, { ...reads, onInvalid: options.onInvalid });
      const fetch: FeedSource<ValueChange<T>>['fetch'] = async (changes) => {
        const fetched: ValueChange<T>[] = [];
        let count = 0;
        for await (const { id, entry } of readValues(changes.map(({ key }) => key))) {
          count += 1;
          if (id !== undefined) fetched.push(entry ?? [id, undefined]);
        }
        return { fetched, count };
      };
      return { calls: store.calls, prefix: this.#key(''), type: 'string', fetch };
    });
  }

  /**
   * Yields the current value and then later ones, or `undefined` while the key does not exist. It may skip values, but
   * reaches the latest one, and waits through failures. It ends with its loop or stream, its signal or the store.
   */
  watch(id: string, options: WatchOptions = {}): AsyncGenerator<T | undefined, void, undefined> {
    const decode = (bytes: Uint8Array): T | Promise<T> => this.#codec.decode(bytes, this.prefix + id);
    return watchKey(() => {
      this.#backend.checkArguments('watch', arguments, 1, WATCH_OPTIONS);
      return { calls: this.#backend.store('watch').calls, key: this.#key(id), decode };
    }, options);
  }

  /** Returns this view as a part of a transaction. Only calls on the returned view belong to the transaction. */
  in(
    transaction: Transaction,
  ): Omit<JsonView<T, Input>, 'range' | 'entries' | 'clear' | 'watch' | 'in' | 'withIndexes' | 'find' | 'count'> {
    this.#backend.checkArguments('in', arguments, 1);
    const backend = UniqueBackend.ifNeeded(transaction.backendFor(this.#backend), this.#declaration);
    return new JsonView(backend, this.prefix, this.#codec);
  }

  #declared(call: string): Declaration {
    if (this.#declaration !== undefined) return this.#declaration;
    throw new TorcError('invalid', `${call} needs a view with indexes: declare its fields with withIndexes`);
  }

  async *#entriesOf(
    store: StoreBackend,
    matches: readonly Match[],
    options: EntriesOptions,
  ): AsyncIterable<[Match, [id: string, value: T]]> {
    const skipIfInvalid = skipperOf(options);
    for (const match of matches) {
      const id = utf8TextOf(match.id);
      const entry =
        id === undefined ? undefined : await skipIfInvalid(id, () => this.#entryOf(store, id, match.json, options));
      if (entry !== undefined) yield [match, entry];
    }
  }

  async #entryOf(store: StoreBackend, id: string, reply: ScriptValue, options: CallOptions): Promise<[string, T]> {
    const value = this.#decode(reply, id);
    return [id, (value instanceof Promise ? await store.deadline(options).limit(value) : value) as T];
  }

  #keysIn(options: ViewRangeOptions): KeyRangeRequest<string> {
    return { prefix: this.#key(options.prefix ?? ''), type: 'string', options, keyOf: (id) => this.#key(id) };
  }

  #entryFetcher(store: StoreBackend, options: EntriesOptions): ItemFetcher<[id: string, value: T]> {
    const readValues = this.#valueReader(store, options);
    return async function* (keys) {
      for (let at = 0; at < keys.length;) {
        for await (const { key, entry } of readValues(keys.slice(at))) {
          at += 1;
          if (entry !== undefined) yield [key, entry];
        }
      }
    };
  }

  /** The returned function reads as many of the first keys as fit into one reply. */
  #valueReader(
    store: StoreBackend,
    options: EntriesOptions,
  ): (keys: readonly Uint8Array[]) => AsyncIterable<ReadValue<T>> {
    const prefixBytes = this.#key('').length;
    const [sizer, skipIfInvalid] = [new PageSizer(), skipperOf(options)];
    const decode = (id: string, reply: ScriptValue): Promise<[string, T]> => this.#entryOf(store, id, reply, options);
    return async function* (keys) {
      for (const [at, reply] of (
        await sizer.fetch((count) => store.readMany(keys.slice(0, count), options))
      ).entries()) {
        const key = keys[at] as Uint8Array;
        const id = utf8TextOf(key.subarray(prefixBytes));
        const entry = id === undefined || reply === null ? undefined : await skipIfInvalid(id, () => decode(id, reply));
        yield { key, id, entry };
      }
    };
  }

  #setCommand(id: string, value: Input, options: readonly string[]): PendingCommand {
    return ['SET', this.#key(id), this.#codec.encode(value, this.prefix + id), ...options];
  }

  #key(id: string): Uint8Array {
    // JavaScript would otherwise turn a missing id into the text `undefined`.
    if (typeof id !== 'string') throw new TorcError('invalid', 'the id must be a string');
    return bytesOf('key', this.prefix + id);
  }

  #decode(reply: ScriptValue | undefined, id: string): T | Promise<T> | undefined {
    const bytes = bytesIn(reply);
    return bytes && this.#codec.decode(bytes, this.prefix + id);
  }
}
