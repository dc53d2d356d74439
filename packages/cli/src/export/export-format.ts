/** Turns the serialized values that nodes return into the bytes of an export file. */
import { CodecError } from '@torc/base/errors';
import { isUnportableListpackStringLength } from '@torc/rdb/encodings/listpack';
import { entryIdText } from '@torc/rdb/entry-id';
import type { RdbKey } from '@torc/rdb/events';
import { REDIS_7_0_RDB_VERSION, REDIS_7_4_RDB_VERSION, RDB_VALUE_TYPE } from '@torc/rdb/format';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { RdbWriter } from '@torc/rdb/write/rdb-writer';
import { createLuaLibraryRedisCompatCheck } from '@torc/server/scripts/exported-libraries';
import { JsonLinesEncoder } from '../json-lines/encoder.ts';

export interface ExportFormat {
  readonly keepsFieldExpiries: boolean;
  start(): Iterable<Uint8Array>;
  /** Returns why the readers of the format could not load the library. It is called once for each library. */
  libraryProblem(code: Uint8Array): string | undefined;
  library(code: Uint8Array): Iterable<Uint8Array>;
  /**
   * Returns a function that encodes each part of the key's value in turn. It throws a `CodecError` if the format cannot
   * hold the value, and calls `warn` if some readers of the format will fail on it.
   */
  key(key: RdbKey, warn: (detail: string) => void): (part: Uint8Array) => Iterable<Uint8Array>;
  /** Returns a function that restores the present state, for use when the file is truncated. */
  savepoint(): () => void;
  end(): Iterable<Uint8Array>;
}

export function rdbFormat(): ExportFormat {
  const writer = new RdbWriter();
  return {
    keepsFieldExpiries: false,
    start: () => [writer.header()],
    libraryProblem: createLuaLibraryRedisCompatCheck(),
    library: (code) => [writer.library(code)],
    key(key, warn) {
      let partCount = 0;
      let stream: ValueReader | undefined;
      return (part) => {
        const isFirst = partCount++ === 0;
        if (isFirst && part[0] === RDB_VALUE_TYPE.stream2) stream = new ValueReader(REDIS_7_0_RDB_VERSION, key);
        if (stream !== undefined) checkEntries(stream, part, warn);
        return [isFirst ? writer.key(key, part) : writer.more(part)];
      };
    },
    savepoint: () => writer.savepoint(),
    end: () => [writer.end()],
  };
}

function checkEntries(stream: ValueReader, part: Uint8Array, warn: (detail: string) => void): void {
  stream.push(part);
  for (let event = stream.next(); event !== undefined; event = stream.next()) {
    for (const { id, strings } of event.kind === 'entries' ? event.entries : []) {
      const length = strings
        .find((string) => isUnportableListpackStringLength(string.length))
        ?.length.toLocaleString('en');
      if (length === undefined) continue;
      warn(`its entry ${entryIdText(id)} has a string of ${length} bytes, which crashes Redis 8.8 and Valkey 9.1`);
    }
  }
}

export function jsonLinesFormat(): ExportFormat {
  return {
    keepsFieldExpiries: true,
    start: () => [],
    libraryProblem: () => undefined,
    library: (code) => [Buffer.from(new JsonLinesEncoder().encode({ kind: 'library', code }))],
    key(key) {
      const reader = new ValueReader(REDIS_7_4_RDB_VERSION, key);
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
