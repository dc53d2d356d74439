/**
 * Reads a server that forbids replication. SCAN lists the keys, and DUMP or type-specific commands read their values.
 * The batch size adapts to the size of the values, because the server buffers all replies of a batch in memory.
 */
import type { RdbEvent } from '@torc/rdb/events';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ImportError, stripControlCharacters } from '../../import-error.ts';
import { infoField, itemsOf, propertyOf, textOfReply } from '../../reply-fields.ts';
import { CommandBuffer } from '../../target/command-buffer.ts';
import { databaseSizes, probeDatabases } from '../database-sizes.ts';
import { DumpReader } from '../dump-reader.ts';
import type { ServerConnection } from '../server-connection.ts';
import type { RdbEventBatches, ReadProgress } from '../source.ts';
import { AdaptiveCount } from './adaptive-count.ts';
import { expiryOf, readByType, type SourceCommands } from './type-reader.ts';

const PAGE_KEYS = '1000';
const BATCH = { first: 4, max: 512, targetBytes: 4 * 1024 * 1024 };
/**
 * The key for probing which commands are allowed. It need not exist. It must not contain "command", because
 * `isForbidden` searches error messages for that word.
 */
const PROBE = 'torc-import-probe';

export class KeyScanner {
  readonly #commands: SourceCommands;
  readonly #only: readonly number[] | undefined;
  readonly #note: (line: string) => void;
  readonly #dumps = new DumpReader();
  readonly #batchKeys = new AdaptiveCount(BATCH);

  private constructor(commands: SourceCommands, only: readonly number[] | undefined, note: (line: string) => void) {
    this.#commands = commands;
    this.#only = only;
    this.#note = note;
  }

  /** Finds out which commands the source allows. */
  static async open(
    connection: ServerConnection,
    only: readonly number[] | undefined,
    note: (line: string) => void,
  ): Promise<KeyScanner> {
    // Torc's CLUSTER SLOTS and key counts do not mean the same as Redis's, so this scan cannot rely on them.
    if (infoField(await connection.attempt('INFO', 'server'), 'torc_version') !== undefined) {
      throw new ImportError('the source is a Torc node: use torc export or torc backup there');
    }
    const canDump = !isForbidden(await connection.attempt('DUMP', PROBE));
    const hasExpiryTimes = !isForbidden(await connection.attempt('PEXPIRETIME', PROBE));
    const fields = await connection.attempt('HPEXPIRETIME', PROBE, 'FIELDS', '1', PROBE);
    const hasFieldExpiries = !(isForbidden(fields) && fields.code === 'ERR');
    return new KeyScanner({ canDump, hasExpiryTimes, hasFieldExpiries }, only, note);
  }

  get guarantee(): string {
    const [method, consistency] = this.#commands.canDump
      ? ['DUMP', 'each key is copied as it is at one moment']
      : ['the commands of each type, because DUMP is forbidden', 'a collection is copied page by page'];
    return (
      `reading with SCAN and ${method}: ${consistency}, and keys that are written meanwhile may be outdated or ` +
      'missing. Stop the writers for an exact copy'
    );
  }

  /** Reads the libraries, and every key that exists during the whole scan. */
  async *scan(connection: ServerConnection, progress: ReadProgress): RdbEventBatches {
    yield await this.libraries(connection);
    const listed = databaseSizes(await connection.attempt('INFO', 'keyspace'));
    for (const { db } of listed.length > 0 ? listed : await probeDatabases(connection, this.#only)) {
      if (this.#only?.includes(db) === false) continue;
      let cursor = '0';
      do {
        connection.require('SELECT', await connection.attemptSelect(db));
        const [next, names] = itemsOf(await connection.ask('SCAN', cursor, 'COUNT', PAGE_KEYS));
        yield* this.read(connection, db, itemsOf(names) as Uint8Array[], progress);
        cursor = textOfReply(next);
      } while (cursor !== '0');
    }
  }

  /** Yields the events of those keys that exist. */
  async *read(
    connection: ServerConnection,
    db: number,
    names: readonly Uint8Array[],
    progress?: ReadProgress,
  ): RdbEventBatches {
    connection.require('SELECT', await connection.attemptSelect(db));
    for (let at = 0; at < names.length;) {
      const batch = names.slice(at, at + this.#batchKeys.count);
      const startBytes = connection.receivedBytes;
      const doneBytes = progress?.doneBytes ?? 0;
      const batches = this.#commands.canDump
        ? this.#readDumps(connection, db, batch)
        : readByType(connection, this.#commands, db, batch);
      for await (const events of batches) {
        if (progress !== undefined) progress.doneBytes = doneBytes + connection.receivedBytes - startBytes;
        yield events;
      }
      this.#batchKeys.observe(batch.length, connection.receivedBytes - startBytes);
      at += batch.length;
    }
  }

  async libraries(connection: ServerConnection): Promise<RdbEvent[]> {
    const reply = await connection.attempt('FUNCTION', 'LIST', 'WITHCODE');
    if (!(reply instanceof ErrorReply)) {
      return itemsOf(reply).map((one) => ({ kind: 'library', code: propertyOf(one, 'library_code') as Uint8Array }));
    }
    const detail = `function libraries, because the source refused FUNCTION LIST (${stripControlCharacters(reply.text)})`;
    const count = infoField(await connection.attempt('INFO', 'memory'), 'number_of_libraries');
    if (count === undefined && reply.code !== 'ERR') this.#note(`note: leaving out any ${detail}`);
    return Number(count) > 0 ? [{ kind: 'omitted', key: undefined, detail: `the ${detail}` }] : [];
  }

  async *#readDumps(connection: ServerConnection, db: number, names: readonly Uint8Array[]): RdbEventBatches {
    const { hasExpiryTimes } = this.#commands;
    const commands = new CommandBuffer();
    for (const name of names) {
      commands.command(hasExpiryTimes ? 'PEXPIRETIME' : 'PTTL', name);
      commands.command('DUMP', name);
    }
    connection.write(commands.bytes.subarray(0, commands.end));
    const baseMs = hasExpiryTimes ? 0 : Date.now();
    for (const name of names) {
      const reply = await connection.reply();
      // If an ACL denies this key, DUMP fails too, and the key is reported. Any other error must be thrown, because
      // DUMP could still succeed, and the key would be imported without its expiry.
      const isKeyForbidden = reply instanceof ErrorReply && reply.code === 'NOPERM' && !isForbidden(reply);
      if (!isKeyForbidden) connection.require('to read an expiry', reply);
      const expiry = expiryOf(reply, baseMs);
      const key = { db, name, expiresAtMs: expiry === 'missing' ? undefined : expiry };
      // Discard a key that was created between the two commands, because its expiry is unknown.
      for await (const events of this.#dumps.read(connection, key)) if (expiry !== 'missing') yield events;
    }
  }
}

/** Whether the error means that the command is unknown or denied, as opposed to access to the key being denied. */
function isForbidden(reply: Reply): reply is ErrorReply {
  if (!(reply instanceof ErrorReply)) return false;
  return reply.code === 'ERR' || (reply.code === 'NOPERM' && reply.text.includes(' command'));
}
