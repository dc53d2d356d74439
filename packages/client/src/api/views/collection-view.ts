/** The operations that the views of a hash, a list, a set, a sorted set and a stream have in common. */
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { ScriptValue } from '../script-value.ts';
import type { ViewBackend, Word } from './backend.ts';
import { durationWord, nameBytes } from './command-words.ts';
import { listIn, textIn } from './replies.ts';
import { PageSizer } from './page-sizer.ts';

/**
 * A collection under one key. As in Redis, a missing key is an empty collection, and only a stream outlives its
 * elements.
 */
export abstract class CollectionView {
  readonly key: string;
  /** @internal */
  protected readonly backend: ViewBackend;
  readonly #keyBytes: Uint8Array;
  readonly #sizeCommand: string;

  /** @internal */
  constructor(backend: ViewBackend, key: string, sizeCommand: string) {
    this.key = key;
    this.backend = backend;
    this.#keyBytes = nameBytes('key', key);
    this.#sizeCommand = sizeCommand;
  }

  /** Returns the number of elements. */
  async size(options: CallOptions = {}): Promise<number> {
    this.backend.checkArguments('size', arguments, 0, CALL_OPTIONS);
    return Number(await this.read(this.#sizeCommand, [], options));
  }

  /** Deletes the key with all its elements. */
  async clear(options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('clear', arguments, 0, CALL_OPTIONS);
    await this.write('DEL', () => [], options);
  }

  /** Sets the time to live of the whole collection. It has no effect if the key does not exist. */
  async expire(expiresInMs: number, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('expire', arguments, 1, CALL_OPTIONS);
    await this.write('PEXPIRE', () => [durationWord('expiresInMs', expiresInMs)], options);
  }

  /** @internal */
  protected read(name: string, args: readonly Word[], options: CallOptions): Promise<ScriptValue> {
    return this.backend.read([name, this.#keyBytes, ...args], options);
  }

  /** @internal */
  protected write(name: string, args: () => (Word | Promise<Word>)[], options: CallOptions): Promise<ScriptValue> {
    return this.backend.write(() => [name, this.#keyBytes, ...args()], options);
  }

  /** Yields the pages of `HSCAN`, `SSCAN` or `ZSCAN`, which return no element twice. @internal */
  protected async *pages(name: string, options: CallOptions): AsyncGenerator<readonly ScriptValue[], void, undefined> {
    this.backend.store('an iteration');
    const sizer = new PageSizer();
    let cursor = '0';
    do {
      const reply = await sizer.fetch((count) => this.read(name, [cursor, 'COUNT', String(count)], options));
      const [next, items] = listIn(reply);
      cursor = textIn(next);
      yield listIn(items);
    } while (cursor !== '0');
  }
}
