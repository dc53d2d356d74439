/** A streaming reader for one value: a DUMP payload without its trailer. It is used like `RdbReader`. */
import { latin1Text } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { KeyValueParseEvent, RdbKey } from '../events.ts';
import { formatOfPayload, OPCODE } from '../format.ts';
import { HashTemplates } from './hash-templates.ts';
import { DEFAULT_MAX_STRING_BYTES, RdbInput } from './input.ts';
import { skipKeyMetadata } from './unsupported-values.ts';
import { readValueAsEvents } from './value.ts';

/** A payload cannot refer to templates outside of it. */
const NO_TEMPLATES = new HashTemplates();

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
    if (this.#input.unreadBytes > 0 && !this.#endsWithKeyDbTimestamp()) {
      throw new CodecError('the value is followed by other bytes');
    }
  }

  /** KeyDB appends the key's MVCC timestamp to a DUMP payload, as an aux field. */
  #endsWithKeyDbTimestamp(): boolean {
    const input = this.#input;
    const name = input.tryByte() === OPCODE.aux ? input.tryString()?.subarray(0, 16) : undefined;
    if (name === undefined || latin1Text(name) !== 'mvcc-tstamp') return false;
    return input.tryString() !== undefined && input.unreadBytes === 0;
  }

  *#value(version: number, key: RdbKey): Generator<KeyValueParseEvent | undefined, void, void> {
    const input = this.#input;
    const format = formatOfPayload(version);
    let typeNumber = input.tryByte() ?? (yield* input.byte());
    const hasMetadata = typeNumber === OPCODE.keyMetadata && format.dialect === 'redis';
    if (hasMetadata) {
      yield* skipKeyMetadata(input);
      typeNumber = yield* input.byte();
    }
    yield* readValueAsEvents(input, format, typeNumber, key, NO_TEMPLATES);
    if (hasMetadata) yield { kind: 'omitted', key, detail: 'metadata of a module' };
    this.#isDone = true;
  }
}
