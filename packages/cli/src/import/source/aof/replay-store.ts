/**
 * Holds the data of an append-only file in a temporary node during the replay.
 *
 * A key that cannot be reproduced, such as one that a module has changed, is replaced by a *marker*. A marker is a
 * stream with a randomly named consumer group, whose only consumer's name states the reason. Later commands rename,
 * move or delete the marker just as they would the key. A command that reads it fails, so the keys that this command
 * writes are marked in turn. The markers that remain at the end are reported as skipped keys.
 */
import { randomBytes } from 'node:crypto';
import { slotOfKey } from '@torc/base/position';
import type { KeyValueParseEvent, RdbEvent, RdbKey } from '@torc/rdb/events';
import { REDIS_7_4_RDB_VERSION } from '@torc/rdb/format';
import { ValueReader } from '@torc/rdb/read/value-reader';
import { REPLAY_DATABASE_COUNT, ReplayNode } from '@torc/server/replay-node';
import { ErrorReply, type Reply } from '@torc/wire/resp/reply';
import { ImportError } from '../../import-error.ts';
import { itemsOf, textOfReply } from '../../reply-fields.ts';
import type { CommandArgument } from '../../target/command-buffer.ts';
import type { RdbEventBatches } from '../source.ts';
import type { SlotRange, Words } from './logged-commands.ts';

const DISK_ERRORS = new Set(['DISKFULL', 'IOERR', 'DAMAGED', 'STOPPED', 'OOM']);
const DISK_ADVICE = 'set TMPDIR to a directory with room for twice the data';
/** Databases below this number keep their number in the node until a SWAPDB, so that SELECT in a script works. */
const FIXED_DATABASES = 16;
const PAGE_KEYS = '1000';

export class ReplayStore {
  readonly #node: ReplayNode;
  /** The node's database for each database of the source. SWAPDB exchanges two entries. */
  readonly #databases = new Map(Array.from({ length: FIXED_DATABASES }, (_, db) => [db, db]));
  readonly #markerGroup = `torc-import-${randomBytes(16).toString('hex')}`;

  private constructor(node: ReplayNode) {
    this.#node = node;
  }

  static async open(): Promise<ReplayStore> {
    try {
      return new ReplayStore(await ReplayNode.open());
    } catch (error) {
      throw new ImportError(`the temporary store cannot be created (${(error as Error).message}): ${DISK_ADVICE}`);
    }
  }

  get sourceDatabases(): number[] {
    return [...this.#databases.keys()].sort((a, b) => a - b);
  }

  databaseFor(sourceDb: number): number {
    const db = this.#databases.get(sourceDb) ?? this.#databases.size;
    if (db === REPLAY_DATABASE_COUNT) {
      throw new ImportError(`the file uses more than ${REPLAY_DATABASE_COUNT} databases: import an RDB file instead`);
    }
    this.#databases.set(sourceDb, db);
    return db;
  }

  swap(a: number, b: number): void {
    const [first, second] = [this.databaseFor(a), this.databaseFor(b)];
    this.#databases.set(a, second).set(b, first);
  }

  /** Returns the reply, which may be an error reply. Throws an `ImportError` if the store itself has failed. */
  async run(sourceDb: number, words: Words): Promise<Reply> {
    const reply = await this.#node.run(this.databaseFor(sourceDb), words);
    if (reply instanceof ErrorReply && DISK_ERRORS.has(reply.code)) {
      throw new ImportError(`the temporary store has failed (${reply.text}): ${DISK_ADVICE}`);
    }
    return reply;
  }

  changedKeysOf(words: Words): readonly number[] | undefined {
    return this.#node.changedKeysOf(words);
  }

  /**
   * Replaces a key by a marker, unless it already is one. `detail` is the reason, as a noun phrase. Resolves to false
   * if `name` is too long to be a key.
   */
  async mark(db: number, name: CommandArgument, detail: string): Promise<boolean> {
    const group = this.#markerGroup;
    if (!((await this.run(db, ['XINFO', 'CONSUMERS', name, group])) instanceof ErrorReply)) return true;
    await this.run(db, ['DEL', name]);
    await this.run(db, ['XGROUP', 'CREATE', name, group, '0', 'MKSTREAM']);
    return (await this.run(db, ['XGROUP', 'CREATECONSUMER', name, group, Buffer.from(detail)])) === 1;
  }

  /** Deletes the keys of these cluster slots in all databases. */
  async flushSlots(ranges: readonly SlotRange[]): Promise<void> {
    for await (const { db, names } of this.#keyPages()) {
      const flushed = names.filter((name) => {
        const slot = slotOfKey(name);
        return ranges.some(({ first, last }) => first <= slot && slot <= last);
      });
      for (const name of flushed) await this.#ask(db, ['DEL', name]);
      await this.sync();
    }
  }

  async sync(): Promise<void> {
    if (!(await this.#node.sync())) throw new ImportError(`the temporary store cannot be written: ${DISK_ADVICE}`);
  }

  /** Yields the libraries and the keys, including those that have expired. */
  async *read(): RdbEventBatches {
    const libraries = itemsOf(await this.#ask(0, ['FUNCTION', 'LIST', 'WITHCODE']));
    yield libraries.map((fields): RdbEvent => ({ kind: 'library', code: itemsOf(fields).at(-1) as Uint8Array }));
    for await (const { db, names } of this.#keyPages()) for (const name of names) yield* this.#readKey(db, name);
  }

  close(): Promise<void> {
    return this.#node.close();
  }

  async *#keyPages(): AsyncGenerator<{ readonly db: number; readonly names: readonly Uint8Array[] }> {
    for (const db of this.sourceDatabases) {
      let cursor = '0';
      do {
        const [next, names] = itemsOf(await this.#ask(db, ['TORC.SCAN', cursor, 'COUNT', PAGE_KEYS]));
        yield { db, names: itemsOf(names) as readonly Uint8Array[] };
        cursor = textOfReply(next);
      } while (cursor !== '0');
    }
  }

  async *#readKey(db: number, name: Uint8Array): RdbEventBatches {
    let reader: ValueReader | undefined;
    let isMarker = false;
    let cursor = '0';
    do {
      const reply = await this.#ask(db, ['TORC.DUMP', name, cursor, 'FIELDEXPIRIES', 'SMALLNODES']);
      const [next, bytes, expiry] = reply as [Uint8Array, Uint8Array, number];
      const key: RdbKey = { db, name, expiresAtMs: expiry === 0 ? undefined : expiry };
      reader ??= new ValueReader(REDIS_7_4_RDB_VERSION, key);
      reader.push(bytes);
      const events: KeyValueParseEvent[] = [];
      for (let event = reader.next(); event !== undefined; event = reader.next()) {
        if (isMarker && event.kind === 'consumer') {
          return yield [
            ...events,
            { kind: 'skipped', key, reason: 'unreadable', detail: Buffer.from(event.name).toString() },
          ];
        }
        isMarker = event.kind === 'group' && textOfReply(event.name) === this.#markerGroup;
        if (!isMarker) events.push(event);
      }
      yield events;
      cursor = textOfReply(next);
    } while (cursor !== '0');
    reader.finish();
  }

  async #ask(db: number, words: Words): Promise<Reply> {
    const reply = await this.run(db, words);
    if (reply instanceof ErrorReply) throw new ImportError(`the temporary store cannot be read: ${reply.text}`);
    return reply;
  }
}
