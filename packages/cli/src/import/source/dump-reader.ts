/** Reads the replies to DUMP. A large payload is parsed as it arrives, so it need not fit into memory. */
import { readU16 } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import { FIRST_VALKEY_RDB_VERSION, REDIS_8_10_RDB_VERSION, VALKEY_VALUE_TYPE } from '@torc/rdb/format';
import { DUMP_TRAILER_BYTES } from '@torc/rdb/payload';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { ErrorReply } from '@torc/wire/resp/reply';
import type { ServerConnection } from './server-connection.ts';
import type { RdbEventBatches } from './source.ts';

const WHOLE_PAYLOAD_BYTES = 1024 * 1024;
const LINE_END_BYTES = 2;

export class DumpReader {
  /**
   * The server's RDB version. Parsing depends on it, but a payload states it only at its end. A large payload is
   * therefore parsed with the version of the previous one, or with a guess.
   */
  #version: number | undefined;

  constructor(version?: number) {
    this.#version = version;
  }

  /** Yields nothing if the key is missing. A key that the source refuses, or that Torc cannot parse, is skipped. */
  async *read(connection: ServerConnection, key: RdbKey): RdbEventBatches {
    const sizeBytes = await connection.length();
    if (sizeBytes instanceof ErrorReply) return yield [refusedKey(connection, key, sizeBytes)];
    if (sizeBytes < 0) return;
    if (sizeBytes <= DUMP_TRAILER_BYTES) throw new CodecError('the source has sent an invalid DUMP payload');
    const valueBytes = sizeBytes - DUMP_TRAILER_BYTES;
    if (sizeBytes <= WHOLE_PAYLOAD_BYTES) {
      const payload = await connection.bytes(sizeBytes + LINE_END_BYTES);
      this.#version = readU16(payload, valueBytes);
      return yield new PayloadParser(this.#version, key).push(payload.subarray(0, valueBytes), true);
    }
    let parser: PayloadParser | undefined;
    let leftBytes = valueBytes;
    for await (const chunk of connection.chunks(valueBytes)) {
      parser ??= new PayloadParser(this.#version ?? likelyVersionOf(chunk[0] as number), key);
      leftBytes -= chunk.length;
      yield parser.push(chunk, leftBytes === 0);
    }
    this.#version = readU16(await connection.bytes(DUMP_TRAILER_BYTES + LINE_END_BYTES), 0);
  }
}

/** Converts an error that concerns only this key into a `skipped` event. Throws for any other error. */
export function refusedKey(connection: ServerConnection, key: RdbKey, error: ErrorReply): RdbEvent {
  if (!['ERR', 'NOPERM', 'WRONGTYPE', 'NOGROUP'].includes(error.code)) connection.require('to read a key', error);
  return { kind: 'skipped', key, reason: 'unreadable', detail: `a value that the source refuses (${error.text})` };
}

function likelyVersionOf(typeNumber: number): number {
  const isValkey = Object.values<number>(VALKEY_VALUE_TYPE).includes(typeNumber);
  return isValkey ? FIRST_VALKEY_RDB_VERSION : REDIS_8_10_RDB_VERSION;
}

/** Parses one payload. Its length is known, so a parse error skips only this key, whereas in a file it is fatal. */
class PayloadParser {
  readonly #reader: ValueReader;
  readonly #key: RdbKey;
  #state: 'reading' | 'complete' | 'failed' = 'reading';

  constructor(version: number, key: RdbKey) {
    this.#reader = new ValueReader(version, key);
    this.#key = key;
  }

  *push(chunk: Uint8Array, isLast: boolean): Generator<RdbEvent> {
    if (this.#state === 'failed') return;
    const [reader, key] = [this.#reader, this.#key];
    try {
      reader.push(chunk);
      for (let event = reader.next(); event !== undefined; event = reader.next()) {
        if (event.kind === 'end' || event.kind === 'string') this.#state = 'complete';
        yield event;
      }
      if (isLast) reader.finish();
    } catch (error) {
      if (!(error instanceof CodecError)) throw error;
      const isComplete = this.#state === 'complete';
      this.#state = 'failed';
      yield isComplete
        ? { kind: 'omitted', key, detail: 'unknown data after its value' }
        : { kind: 'skipped', key, reason: 'unreadable', detail: `a value that cannot be read (${error.message})` };
    }
  }
}
