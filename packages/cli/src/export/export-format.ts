/** Turns the serialized values that nodes return into the bytes of an export file. */
import { CodecError } from '@torc/base/errors';
import type { RdbKey } from '@torc/rdb/events';
import { REDIS_7_4_VERSION } from '@torc/rdb/format';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { RdbWriter } from '@torc/rdb/write/rdb-writer';
import { JsonLinesEncoder } from '../json-lines/encoder.ts';

export interface ExportFormat {
  readonly keepsFieldExpiries: boolean;
  start(): Iterable<Uint8Array>;
  library(code: Uint8Array): Iterable<Uint8Array>;
  /**
   * Returns a function that encodes each part of the key's value in turn. It throws a `CodecError` if the format cannot
   * hold the value.
   */
  key(key: RdbKey): (part: Uint8Array) => Iterable<Uint8Array>;
  /** Returns a function that restores the present state, for use when the file is truncated. */
  savepoint(): () => void;
  end(): Iterable<Uint8Array>;
}

export function rdbFormat(): ExportFormat {
  const writer = new RdbWriter();
  return {
    keepsFieldExpiries: false,
    start: () => [writer.header()],
    library: (code) => [writer.library(code)],
    key(key) {
      let partCount = 0;
      return (part) => [partCount++ === 0 ? writer.key(key, part) : writer.more(part)];
    },
    savepoint: () => writer.savepoint(),
    end: () => [writer.end()],
  };
}

export function jsonLinesFormat(): ExportFormat {
  return {
    keepsFieldExpiries: true,
    start: () => [],
    library: (code) => [Buffer.from(new JsonLinesEncoder().encode({ kind: 'library', code }))],
    key(key) {
      const reader = new ValueReader(REDIS_7_4_VERSION, key);
      const encoder = new JsonLinesEncoder();
      return function* (part) {
        reader.push(part);
        for (let event = reader.next(); event !== undefined; event = reader.next()) {
          if (event.kind === 'skipped' || event.kind === 'omitted') {
            throw new CodecError(`only an RDB file can hold ${event.detail}`);
          }
          yield Buffer.from(encoder.encode(event));
        }
      };
    },
    savepoint: () => () => {},
    end: () => [],
  };
}
