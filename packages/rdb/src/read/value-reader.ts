/** A streaming reader for one value: a DUMP payload without its trailer. It is used like `RdbReader`. */
import { CodecError } from '@torc/base/errors';
import type { KeyValueParseEvent, RdbKey } from '../events.ts';
import { DEFAULT_MAX_STRING_BYTES, RdbInput } from './input.ts';
import { readValueAsEvents } from './value.ts';

export class ValueReader {
  readonly #input = new RdbInput(DEFAULT_MAX_STRING_BYTES);
  readonly #events: Generator<KeyValueParseEvent | undefined, void, void>;
  #isDone = false;

  /** `key` is only passed on in the events. */
  constructor(version: number, key: RdbKey) {
    this.#events = this.#value(version, key);
  }

  push(chunk: Uint8Array): void {
    this.#input.push(chunk);
  }

  /** Returns `undefined` if the reader needs more input, or is done. Throws a `CodecError` for an invalid value. */
  next(): KeyValueParseEvent | undefined {
    return this.#events.next().value ?? undefined;
  }

  /** Throws unless the input was exactly one value. */
  finish(): void {
    if (!this.#isDone) throw new CodecError('the value is truncated');
    if (this.#input.unreadBytes > 0) throw new CodecError('the value is followed by other bytes');
  }

  *#value(version: number, key: RdbKey): Generator<KeyValueParseEvent | undefined, void, void> {
    yield* readValueAsEvents(this.#input, version, yield* this.#input.byte(), key);
    this.#isDone = true;
  }
}
