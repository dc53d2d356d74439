/**
 * Reads the current values of keys from the source, together with the replication offset at which they were taken. A
 * value streams through the RDB reader, so its size does not matter.
 */
import { RdbReader } from '@torc/rdb/read/rdb-reader';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import type { Reply } from '@torc/wire/resp/reply';
import { ImportError, stripControlCharacters } from '../import-error.ts';
import { infoField, type ServerConnection, textOfReply } from '../source/server-connection.ts';
import { type RdbEventBatches, parseRdbChunk } from '../source/source.ts';
import { CommandBuffer } from '../target/command-buffer.ts';
import type { SourceDbAndKey } from './change-plan.ts';

/** A DUMP payload ends with a version and a checksum. */
const FOOTER_BYTES = 10;
/** The end of an RDB file without a checksum. */
const FILE_END = Uint8Array.of(0xff, 0, 0, 0, 0, 0, 0, 0, 0);
const EMPTY_NAME = Uint8Array.of(0);
/** PEXPIRETIME came with Redis 7, which writes RDB version 10. */
const BEFORE_REDIS_7 = /^REDIS000\d$/;

export class KeyDumpReader {
  /** The values include all commands up to this offset. It is set before the first event. */
  offset = 0;
  readonly #connection: ServerConnection;
  readonly #rdbHeader: string;

  constructor(connection: ServerConnection, rdbHeader: string) {
    this.#connection = connection;
    this.#rdbHeader = rdbHeader;
  }

  /** Yields the events of those keys that exist. */
  async *read(keys: readonly SourceDbAndKey[]): RdbEventBatches {
    const connection = this.#connection;
    const isRelative = BEFORE_REDIS_7.test(this.#rdbHeader);
    const commands = new CommandBuffer();
    commands.command('MULTI');
    commands.command('INFO', 'replication');
    commands.command('TIME');
    for (const { db, name } of keys) {
      commands.command('SELECT', String(db));
      commands.command(isRelative ? 'PTTL' : 'PEXPIRETIME', name);
      commands.command('DUMP', name);
    }
    commands.command('EXEC');
    connection.write(commands.bytes.subarray(0, commands.end));
    const next = async (): Promise<Reply> => connection.require('to dump a key', await connection.reply());
    for (let queued = 1; queued < commands.commandCount; queued += 1) await next();
    await this.#lengthLine();
    this.offset = Number(infoField(await next(), 'master_repl_offset'));
    const [seconds = 0, microseconds = 0] = ((await next()) as readonly Reply[]).map((part) =>
      Number(textOfReply(part)),
    );
    const baseMs = isRelative ? seconds * 1000 + Math.floor(microseconds / 1000) : 0;
    for (const key of keys) {
      await next();
      const expiry = Number(await next());
      const sizeBytes = await this.#lengthLine();
      if (sizeBytes >= 0)
        yield* this.#value({ ...key, expiresAtMs: expiry < 0 ? undefined : baseMs + expiry }, sizeBytes);
    }
  }

  async #lengthLine(): Promise<number> {
    const line = await this.#connection.line();
    if (/^[*$]-?\d+$/.test(line)) return Number(line.slice(1));
    throw new ImportError(`the source refused to dump a key: ${stripControlCharacters(line.slice(1))}`);
  }

  /** Presents the payload to the reader as a file with one nameless key. */
  async *#value(key: RdbKey, sizeBytes: number): RdbEventBatches {
    const reader = new RdbReader();
    reader.push(Buffer.concat([Buffer.from(this.#rdbHeader), await this.#connection.bytes(1), EMPTY_NAME]));
    for await (const chunk of this.#connection.chunks(sizeBytes - 1 - FOOTER_BYTES)) {
      yield named(parseRdbChunk(reader, chunk), key);
    }
    yield named(parseRdbChunk(reader, FILE_END), key);
    reader.finish();
    await this.#connection.bytes(FOOTER_BYTES + '\r\n'.length);
  }
}

function* named(events: Iterable<RdbEvent>, key: RdbKey): Generator<RdbEvent> {
  for (const event of events) yield 'key' in event ? { ...event, key } : event;
}
