/** Typed access to the strings whose keys share a prefix. Each holds one JSON text. */
import type { Transaction } from './atomic/transaction.ts';
import { bytesOf } from '../bytes.ts';
import type { CallOptions } from '../call.ts';
import { TorcError } from '../errors.ts';
import { type WatchOptions, watchKey } from '../key-wait.ts';
import type { ScriptValue } from '../script-value.ts';
import type { Change, ExpiryOptions, KeyCommand, ViewBackend } from './backend.ts';
import { durationWord, expiryWords } from './command-words.ts';
import { bytesIn } from './replies.ts';
import { type JsonCodec, utf8TextOf, whenReady } from './json-codec.ts';
import { PageSizer } from './page-sizer.ts';

/** The options of `JsonView.put`. */
export interface JsonPutOptions extends CallOptions, ExpiryOptions {
  /** Writes only if the key does not exist. Default: `false`. */
  readonly ifAbsent?: boolean;
}

/** The options of `JsonView.update`. Without an expiry, the key keeps the one that it has. */
export interface UpdateOptions extends CallOptions, ExpiryOptions {}

/**
 * JSON values under a key prefix, created by `Store.json`. A value's key is the prefix followed by its id. Reads return
 * `T`, and writes take `Input`, which differs only if the schema has defaults or transformations.
 */
export class JsonView<T, Input = T> {
  readonly prefix: string;
  readonly #backend: ViewBackend;
  readonly #codec: JsonCodec<T, Input>;

  /** @internal */
  constructor(backend: ViewBackend, prefix: string, codec: JsonCodec<T, Input>) {
    this.prefix = prefix;
    this.#backend = backend;
    this.#codec = codec;
  }

  /** Returns the value, or `undefined` if the key does not exist. */
  async get(id: string, options: CallOptions = {}): Promise<T | undefined> {
    return this.#decode(await this.#backend.read(['GET', this.#key(id)], options), id);
  }

  /** Returns the values in the order of `ids`. In a sharded database, only a transaction reads them at one instant. */
  async getMany(ids: readonly string[], options: CallOptions = {}): Promise<(T | undefined)[]> {
    const asked = [...ids];
    const keys = asked.map((id) => this.#key(id));
    const replies = await this.#backend.readMany(keys, options);
    const values: (T | undefined)[] = [];
    for (const [at, id] of asked.entries()) values.push(await this.#decode(replies[at], id));
    return values;
  }

  async has(id: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#backend.read(['EXISTS', this.#key(id)], options)) === 1;
  }

  /** Replaces the value and its expiry. Returns `false` only if `ifAbsent` is set and the key exists. */
  async put(id: string, value: Input, options: JsonPutOptions = {}): Promise<boolean> {
    const prepare = (): KeyCommand | Promise<KeyCommand> => {
      const key = this.#key(id);
      const expiry = expiryWords(options) ?? [];
      const words = options.ifAbsent === true ? ['NX', ...expiry] : expiry;
      const encoded = this.#codec.encode(value, this.prefix + id);
      return whenReady(encoded, ({ bytes }): KeyCommand => ['SET', key, bytes, ...words]);
    };
    return (await this.#backend.write(prepare, options)) !== null;
  }

  /** Deletes the key, and returns whether it existed. */
  async delete(id: string, options: CallOptions = {}): Promise<boolean> {
    return (await this.#backend.write(() => ['DEL', this.#key(id)], options)) === 1;
  }

  /** Sets the key's time to live, and returns whether the key exists. */
  async expire(id: string, expiresInMs: number, options: CallOptions = {}): Promise<boolean> {
    const prepare = (): KeyCommand => ['PEXPIRE', this.#key(id), durationWord('expiresInMs', expiresInMs)];
    return (await this.#backend.write(prepare, options)) === 1;
  }

  /**
   * Changes a value atomically, and returns the new one. `change` is called again if another client has written the key
   * meanwhile, so it must have no side effects. If it throws or returns `undefined`, the key stays as it is.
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
    const apply: Change<T | undefined>['apply'] = async (old) => {
      const decodeOld = (): T | Promise<T> | undefined => old && this.#codec.decode(old, this.prefix + id);
      const next = await change(await decodeOld());
      // Decode again, because `change` may have modified its argument.
      if (next === undefined) return { result: await decodeOld() };
      const { bytes, value } = await this.#codec.encode(next, this.prefix + id);
      return { bytes, result: value };
    };
    const prepare = (): Change<T | undefined> => ({
      key: this.#key(id),
      expiry: expiryWords(options) ?? ['KEEPTTL'],
      apply,
    });
    return this.#backend.update(prepare, options);
  }

  /**
   * Iterates over the ids and values in no particular order, one page at a time. It scans the whole database, and skips
   * keys that hold collections. The timeout applies to each page.
   */
  async *entries(options: CallOptions = {}): AsyncGenerator<[id: string, value: T], void, undefined> {
    const store = this.#backend.store('entries');
    const prefix = bytesOf('prefix', this.prefix);
    const sizer = new PageSizer();
    for await (const keys of store.calls.pages(prefix, options)) {
      for (let at = 0; at < keys.length; ) {
        const replies = await sizer.fetch((count) => store.readMany(keys.slice(at, at + count), options));
        for (const reply of replies) {
          const id = utf8TextOf((keys[at++] as Uint8Array).subarray(prefix.length));
          if (id !== undefined && reply !== null) yield [id, (await this.#decode(reply, id)) as T];
        }
      }
    }
  }

  /**
   * Yields the current value and then later ones, or `undefined` while the key does not exist. It may skip values, but
   * reaches the latest one, and waits through failures. It ends with its loop, its signal or the store.
   */
  async *watch(id: string, options: WatchOptions = {}): AsyncGenerator<T | undefined, void, undefined> {
    for await (const bytes of watchKey(this.#backend.store('watch').calls, this.#key(id), options)) {
      yield await this.#decode(bytes ?? null, id);
    }
  }

  /** Returns this view as a part of a transaction. Only calls on the returned view belong to the transaction. */
  in(transaction: Transaction): Omit<JsonView<T, Input>, 'entries' | 'watch' | 'in'> {
    return new JsonView(transaction.backendFor(this.#backend), this.prefix, this.#codec);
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
