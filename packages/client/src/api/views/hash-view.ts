/** Typed access to a hash whose values are JSON texts. */
import type { Transaction } from './atomic/transaction.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { ScriptValue } from '../script-value.ts';
import type { ViewBackend, Word } from './backend.ts';
import { integerWord, nameBytes } from './command-words.ts';
import { bytesIn, listIn, pairsOf } from './replies.ts';
import { CollectionView } from './collection-view.ts';
import type { JsonCodec } from './codec/json-codec.ts';

/** A map from fields to JSON values under one key, created by `Store.hash`. */
export class HashView<T, Input = T> extends CollectionView {
  readonly #codec: JsonCodec<T, Input>;

  /** @internal */
  constructor(backend: ViewBackend, key: string, codec: JsonCodec<T, Input>) {
    super(backend, key, 'HLEN');
    this.#codec = codec;
  }

  async get(field: string, options: CallOptions = {}): Promise<T | undefined> {
    this.backend.checkArguments('get', arguments, 1, CALL_OPTIONS);
    const deadline = this.backend.deadline(options);
    const reply = await this.read('HGET', [nameBytes('field', field)], options);
    return reply === null ? undefined : deadline.limit(this.#decode(reply, field));
  }

  /** Returns all fields in one reply. Use `entries` for a large hash. */
  async getAll(options: CallOptions = {}): Promise<Record<string, T>> {
    this.backend.checkArguments('getAll', arguments, 0, CALL_OPTIONS);
    const deadline = this.backend.deadline(options);
    const pairs = pairsOf(listIn(await this.read('HGETALL', [], options)));
    const entries = pairs.map(async ([field, reply]) => [field, await this.#decode(reply, field)] as const);
    return Object.fromEntries(await deadline.limit(Promise.all(entries)));
  }

  async has(field: string, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('has', arguments, 1, CALL_OPTIONS);
    return (await this.read('HEXISTS', [nameBytes('field', field)], options)) === 1;
  }

  async put(field: string, value: Input, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('put', arguments, 2, CALL_OPTIONS);
    await this.write('HSET', () => [nameBytes('field', field), this.#codec.encode(value, this.key, field)], options);
  }

  /** Deletes a field, and returns whether it existed. */
  async delete(field: string, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('delete', arguments, 1, CALL_OPTIONS);
    return (await this.write('HDEL', () => [nameBytes('field', field)], options)) === 1;
  }

  /** Adds an integer to a field of a hash of numbers, and returns the sum. The schema does not check the sum. */
  async increment(field: number extends T ? string : never, by = 1, options: CallOptions = {}): Promise<number> {
    this.backend.checkArguments('increment', arguments, 2, CALL_OPTIONS);
    const args = (): Word[] => [nameBytes('field', field), integerWord('the increment', by)];
    return Number(await this.write('HINCRBY', args, options));
  }

  /** Iterates over the fields and values in no particular order, one page at a time. */
  async *entries(options: CallOptions = {}): AsyncGenerator<[field: string, value: T], void, undefined> {
    this.backend.checkArguments('entries', arguments, 0, CALL_OPTIONS);
    for await (const page of this.pages('HSCAN', options)) {
      for (const [field, reply] of pairsOf(page))
        yield [field, await this.backend.deadline(options).limit(this.#decode(reply, field))];
    }
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): Omit<HashView<T, Input>, 'entries' | 'in'> {
    this.backend.checkArguments('in', arguments, 1);
    return new HashView(transaction.backendFor(this.backend), this.key, this.#codec);
  }

  #decode(reply: ScriptValue, field: string): T | Promise<T> {
    return this.#codec.decode(bytesIn(reply) as Uint8Array, this.key, field);
  }
}
