/** Typed access to a list whose elements are JSON texts. */
import type { Transaction } from './atomic/transaction.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { KnownOptions } from '../options.ts';
import { TorcError } from '../errors.ts';
import { KeyWait } from '../key-wait.ts';
import type { ScriptValue } from '../script-value.ts';
import type { ViewBackend, Word } from './backend.ts';
import { integerWord, nameBytes } from './command-words.ts';
import { bytesIn, listIn, textIn } from './replies.ts';
import { CollectionView } from './collection-view.ts';
import { InvalidValue } from './codec/invalid-value.ts';
import type { JsonCodec } from './codec/json-codec.ts';
import { PageSizer } from './page-sizer.ts';

/** The options of `ListView.shift` and `ListView.pop`. */
export interface PopOptions extends CallOptions {
  /** How long to wait for an element, in ms. It may be `Infinity`, and `timeoutMs` does not limit it. Default: 0. */
  readonly waitMs?: number;
  /** Ends the wait with the code `aborted`. An element that is already being removed is still returned. */
  readonly signal?: AbortSignal;
}

const POP_OPTIONS: KnownOptions<PopOptions> = { waitMs: 'number', ...CALL_OPTIONS };

/** A list of JSON values under one key, created by `Store.list`. Its methods are named like those of an array. */
export class ListView<T, Input = T> extends CollectionView {
  readonly #codec: JsonCodec<T, Input>;

  /** @internal */
  constructor(backend: ViewBackend, key: string, codec: JsonCodec<T, Input>) {
    super(backend, key, 'LLEN');
    this.#codec = codec;
  }

  /** Adds an element at the end. */
  async push(value: Input, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('push', arguments, 1, CALL_OPTIONS);
    await this.write('RPUSH', () => [this.#codec.encode(value, this.key)], options);
  }

  /** Adds an element at the start. */
  async unshift(value: Input, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('unshift', arguments, 1, CALL_OPTIONS);
    await this.write('LPUSH', () => [this.#codec.encode(value, this.key)], options);
  }

  /** Removes and returns the last element, or returns `undefined` if the list is still empty after `waitMs`. */
  async pop(options: PopOptions = {}): Promise<T | undefined> {
    this.backend.checkArguments('pop', arguments, 0, POP_OPTIONS);
    return this.#remove('RPOP', options);
  }

  /** Removes and returns the first element, or returns `undefined` if the list is still empty after `waitMs`. */
  async shift(options: PopOptions = {}): Promise<T | undefined> {
    this.backend.checkArguments('shift', arguments, 0, POP_OPTIONS);
    return this.#remove('LPOP', options);
  }

  /** Returns the elements from index `first` to index `last`, inclusive. A negative index counts from the end. */
  async range(first = 0, last = -1, options: CallOptions = {}): Promise<T[]> {
    this.backend.checkArguments('range', arguments, 2, CALL_OPTIONS);
    const deadline = this.backend.deadline(options);
    const replies = await this.#range(first, last, options);
    return deadline.limit(Promise.all(replies.map(async (reply) => this.#decode(reply))));
  }

  /** Keeps only the elements that `range(first, last)` would return. */
  async trim(first: number, last: number, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('trim', arguments, 2, CALL_OPTIONS);
    await this.write('LTRIM', () => indexWords(first, last), options);
  }

  /**
   * Iterates from the first element to the last, one page at a time. It goes by index, so it skips or repeats elements
   * if the start of the list changes meanwhile.
   */
  async *values(options: CallOptions = {}): AsyncGenerator<T, void, undefined> {
    this.backend.checkArguments('values', arguments, 0, CALL_OPTIONS);
    this.backend.store('an iteration');
    const sizer = new PageSizer();
    for (let at = 0; ;) {
      const page = await sizer.fetch((count) => this.#range(at, at + count - 1, options));
      if (page.length === 0) return;
      at += page.length;
      for (const reply of page) yield await this.backend.deadline(options).limit(this.#decode(reply));
    }
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): Omit<ListView<T, Input>, 'values' | 'in'> {
    this.backend.checkArguments('in', arguments, 1);
    return new ListView(transaction.backendFor(this.backend), this.key, this.#codec);
  }

  /**
   * BLPOP is not used, because it can be cancelled only by closing its connection, which loses an element that is on
   * its way. The call waits with reads instead, and sends a pop only when the list has an element.
   */
  async #remove(name: 'LPOP' | 'RPOP', options: PopOptions): Promise<T | undefined> {
    const { waitMs = 0, signal, ...unabortable } = options;
    if (!(waitMs >= 0)) throw new TorcError('invalid', 'waitMs must not be negative');
    const key = nameBytes('key', this.key);
    const wait = waitMs > 0 ? new KeyWait(this.backend.store('waitMs').calls, key, signal, waitMs) : undefined;
    const take = async (): Promise<ScriptValue | undefined> =>
      (await this.write(name, () => [], signal?.aborted === true ? options : unabortable)) ?? undefined;
    const takeIfPresent = async (): Promise<ScriptValue | undefined> => {
      const size = await this.backend.store('waitMs').calls.send('current-read', key, ['LLEN', key], options);
      return size === 0 ? undefined : take();
    };
    const reply = await (wait === undefined ? take() : wait.until(takeIfPresent, take));
    return reply === undefined ? undefined : this.#decodeRemoved(reply, unabortable);
  }

  async #range(first: number, last: number, options: CallOptions): Promise<readonly ScriptValue[]> {
    return listIn(await this.read('LRANGE', indexWords(first, last), options));
  }

  /** The element is no longer in the list, so an error must carry it. */
  async #decodeRemoved(reply: ScriptValue, options: CallOptions): Promise<T> {
    try {
      return await this.backend.deadline(options).limit(this.#decode(reply));
    } catch (error) {
      if (!(error instanceof TorcError && error.code === 'timed-out')) throw error;
      throw new InvalidValue(this.key, [{ message: 'its validation timed out' }], textIn(reply));
    }
  }

  #decode(reply: ScriptValue): T | Promise<T> {
    return this.#codec.decode(bytesIn(reply) as Uint8Array, this.key);
  }
}

function indexWords(first: number, last: number): Word[] {
  return [integerWord('an index', first), integerWord('an index', last)];
}
