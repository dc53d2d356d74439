/** Typed access to a stream whose entries each hold one JSON text. */
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import { TorcError } from '../errors.ts';
import { endlessIteration, isEndOfIteration, KeyWait, WATCH_OPTIONS, type WatchOptions } from '../key-wait.ts';
import type { KnownOptions } from '../options.ts';
import type { ScriptValue } from '../script-value.ts';
import { closedError } from '../store-calls.ts';
import type { Transaction } from './atomic/transaction.ts';
import type { ViewBackend, Word } from './backend.ts';
import { type Bound, type Bounds, BOUNDS_OPTIONS, type Order, parseBounds } from './bounds.ts';
import { invalidAt } from './codec/invalid-value.ts';
import type { JsonCodec } from './codec/json-codec.ts';
import { CollectionView } from './collection-view.ts';
import { countWord, nameBytes } from './command-words.ts';
import { PageSizer } from './page-sizer.ts';
import { bytesIn, listIn, pairsOf, textIn } from './replies.ts';
import { type SkipOptions, skipperOf } from './skip-invalid.ts';

/** An entry of a stream. */
export interface StreamEntry<T> {
  /** Two numbers, such as `1767225600000-0`: the time of the append in ms, and a counter. */
  readonly id: string;
  readonly value: T;
}

/** The options of `StreamView.append`. */
export interface AppendOptions extends CallOptions {
  /** Deletes the oldest entries beyond this number. Default: none. */
  readonly maxSize?: number;
}

/** The options of `StreamView.range`. Its bounds are ids. */
export interface StreamRangeOptions extends CallOptions, Bounds {
  /** Starts at the newest entry. Default: `false`. */
  readonly reverse?: boolean;
  /** The maximum number of entries to return. Default: all. */
  readonly limit?: number;
}

/** The options of `StreamView.follow`. */
export interface FollowOptions extends WatchOptions, SkipOptions {
  /** Starts after the entry with this id. Default: with the first entry. */
  readonly gt?: string | undefined;
}

/** A stream as a part of a transaction. An entry gets its id only at the commit. */
export type StreamInTransaction<T, Input = T> = Omit<StreamView<T, Input>, 'append' | 'follow' | 'in'> & {
  append(value: Input, options?: AppendOptions): Promise<unknown>;
};

const APPEND_OPTIONS: KnownOptions<AppendOptions> = { maxSize: 'number', ...CALL_OPTIONS };
const FOLLOW_OPTIONS: KnownOptions<FollowOptions> = { gt: 'string', onInvalid: 'function', ...WATCH_OPTIONS };
const RANGE_OPTIONS: KnownOptions<StreamRangeOptions> = {
  reverse: 'boolean',
  limit: 'number',
  ...BOUNDS_OPTIONS,
  ...CALL_OPTIONS,
};

const VALUE_FIELD = 'value';

const ID_ORDER: Order<string> = {
  parse(id) {
    if (typeof id === 'string' && /^\d{1,20}-\d{1,20}$/.test(id)) return id;
    throw new TorcError('invalid', 'the id of a stream entry is two numbers, such as 1767225600000-0');
  },
  compare: (a, b) => Number(numberOf(a) - numberOf(b)),
};

/**
 * An append-only log of JSON values under one key, created by `Store.stream`. Each entry has the single field `value`.
 * Unlike other collections, a stream keeps its key while it is empty.
 */
export class StreamView<T, Input = T> extends CollectionView {
  readonly #codec: JsonCodec<T, Input>;

  /** @internal */
  constructor(backend: ViewBackend, key: string, codec: JsonCodec<T, Input>) {
    super(backend, key, 'XLEN');
    this.#codec = codec;
  }

  /** Adds an entry at the end, and returns its id. */
  async append(value: Input, options: AppendOptions = {}): Promise<string> {
    this.backend.checkArguments('append', arguments, 1, APPEND_OPTIONS);
    const { maxSize } = options;
    const args = (): (Word | Promise<Word>)[] => [
      ...(maxSize === undefined ? [] : ['MAXLEN', countWord('maxSize', maxSize)]),
      '*',
      VALUE_FIELD,
      this.#codec.encode(value, this.key),
    ];
    return textIn(await this.write('XADD', args, options));
  }

  /** Deletes all entries. The key stays, so that later entries get higher ids. */
  override async clear(options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('clear', arguments, 0, CALL_OPTIONS);
    await this.write('XTRIM', () => ['MAXLEN', '0'], options);
  }

  /** Returns entries in order, in one reply. For example, `{ reverse: true, limit: 20 }` gives the newest twenty. */
  async range(options: StreamRangeOptions = {}): Promise<StreamEntry<T>[]> {
    this.backend.checkArguments('range', arguments, 0, RANGE_OPTIONS);
    const deadline = this.backend.deadline(options);
    const [lower, upper] = parseBounds(options, ID_ORDER);
    const [from, to] = [boundWord(lower) ?? '-', boundWord(upper) ?? '+'];
    const count = options.limit === undefined ? [] : ['COUNT', countWord('limit', options.limit)];
    const reply = await (options.reverse === true
      ? this.read('XREVRANGE', [to, from, ...count], options)
      : this.read('XRANGE', [from, to, ...count], options));
    return deadline.limit(Promise.all(listIn(reply ?? []).map((entry) => this.#decode(entry))));
  }

  /**
   * Yields each entry once and in order, and then waits for new ones, also through failovers. To resume later,
   * store the last id, and pass it as `gt`. It skips the entries that are deleted before it reaches them. If the key
   * itself is deleted or expires, it also skips new entries whose ids are not above the old ones.
   */
  follow(options: FollowOptions = {}): AsyncGenerator<StreamEntry<T>, void, undefined> {
    return endlessIteration(options.signal, (signal) => {
      this.backend.checkArguments('follow', arguments, 0, FOLLOW_OPTIONS);
      return this.#follow({ ...options, signal });
    });
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): StreamInTransaction<T, Input> {
    this.backend.checkArguments('in', arguments, 1);
    return new StreamView(transaction.backendFor(this.backend), this.key, this.#codec);
  }

  /** XREAD BLOCK is not used, because it would occupy a connection. */
  async *#follow({ gt, ...options }: FollowOptions): AsyncGenerator<StreamEntry<T>, void, undefined> {
    const { calls } = this.backend.store('follow');
    if (calls.isClosed) throw closedError();
    const key = nameBytes('key', this.key);
    const [wait, sizer, skipIfInvalid] = [new KeyWait(calls, key, options.signal), new PageSizer(), skipperOf(options)];
    let from = gt === undefined ? '-' : `(${ID_ORDER.parse(gt)}`;
    const readPage = async (): Promise<readonly ScriptValue[] | undefined> => {
      const read = (count: number): Promise<ScriptValue> =>
        calls.send('current-read', key, ['XRANGE', key, from, '+', 'COUNT', String(count)], options);
      const page = listIn(await sizer.fetch(read));
      return page.length === 0 ? undefined : page;
    };
    try {
      for (;;) {
        for (const reply of (await wait.until(readPage, readPage)) ?? []) {
          if (options.signal?.aborted === true) return;
          const id = textIn(listIn(reply)[0]);
          const entry = await skipIfInvalid(id, async () => this.backend.deadline(options).limit(this.#decode(reply)));
          from = `(${id}`;
          if (entry !== undefined) yield entry;
        }
      }
    } catch (error) {
      if (!isEndOfIteration(error, calls)) throw error;
    }
  }

  async #decode(reply: ScriptValue): Promise<StreamEntry<T>> {
    const [idReply, fields] = listIn(reply);
    const id = textIn(idReply);
    const bytes = bytesIn(pairsOf(listIn(fields)).find(([name]) => name === VALUE_FIELD)?.[1] ?? null);
    if (bytes !== undefined) return { id, value: await this.#codec.decode(bytes, this.key, id) };
    throw invalidAt({ key: this.key, field: id }, [{ message: `the entry has no field "${VALUE_FIELD}"` }], '');
  }
}

function numberOf(id: string): bigint {
  return id.split('-').reduce((number, part) => (number << 64n) + BigInt(part), 0n);
}

function boundWord(bound: Bound<string> | undefined): string | undefined {
  return bound && `${bound.isExclusive ? '(' : ''}${bound.value}`;
}
