/**
 * Replays append-only files into a temporary store, whose keys are then imported like those of an RDB file. The
 * commands never reach the target, so a FLUSHALL or DEL cannot delete its keys, and multi-key commands may span slots.
 *
 * As in Redis, no key expires during the replay, a transaction without its EXEC is discarded, and only the last file
 * may be truncated.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { CodecError } from '@torc/base/errors';
import type { RdbEvent, RdbKey } from '@torc/rdb/events';
import { type AofCommand, AofReader } from '@torc/rdb/read/aof-reader';
import { hasRdbMagic, RdbReader } from '@torc/rdb/read/rdb-reader';
import { ErrorReply } from '@torc/wire/resp/reply';
import { countWithNounText } from '../../../table.ts';
import { CollectionCommands } from '../../collection-commands.ts';
import { withCanonicalText } from '../../documents.ts';
import { ImportError } from '../../import-error.ts';
import { functionLibraryLabel } from '../../import-text.ts';
import { upperCaseArgument } from '../../reply-fields.ts';
import { withoutIdempotence, withoutTrimLimit } from '../../stream-options.ts';
import type { CommandArgument, CommandWriter } from '../../target/command-buffer.ts';
import type { FileContent } from '../file-format.ts';
import { parseRdbChunk, type RdbEventBatches } from '../source.ts';
import {
  asPlainRestore,
  changesNoValue,
  COMMANDS_LEFT_OUT,
  commandsForClaim,
  flushedSlotsOf,
  withDurationFrom,
  type Words,
} from './logged-commands.ts';
import { ReplayStore } from './replay-store.ts';

/** Memory limit for a buffered transaction. Beyond it, the commands are applied without waiting for the EXEC. */
const MAX_QUEUED_BYTES = 64 * 1024 * 1024;
const MAX_OMISSIONS = 1000;
const COMMANDS_PER_SYNC = 8192;
const BATCHES_PER_TURN = 1024;
/**
 * The start of 2009, before Redis existed. An earlier expiry time comes from a script that set a TTL relative to the
 * replay node's frozen clock, and is treated as a duration.
 */
const FIRST_REAL_TIME_MS = 1_230_768_000_000;

interface Transaction {
  readonly queue: AofCommand[];
  sizeBytes: number;
  commandCount: number;
}

export class AofReplay {
  readonly #store: ReplayStore;
  readonly #nowMs = Date.now();
  /** The reports of omitted data. Those without a key are deduplicated by their text. */
  readonly #omissions = new Map<string, RdbEvent>();
  #db = 0;
  #transaction: Transaction | undefined;
  /** The collection of the preamble that is being loaded. */
  #open: { readonly key: RdbKey; readonly content: CollectionCommands } | undefined;
  #runCount = 0;
  #hasRunScripts = false;
  /** The number of batches that `result` yields. Known after its first complete run, and then used for progress. */
  #batchCount: number | undefined;

  private constructor(store: ReplayStore) {
    this.#store = store;
  }

  static async open(): Promise<AofReplay> {
    return new AofReplay(await ReplayStore.open());
  }

  /** Replays the next file, and returns the number of its commands. */
  async add({ start, chunks }: FileContent, isLast: boolean, stop: AbortSignal): Promise<number> {
    const preamble = hasRdbMagic(start) ? new RdbReader() : undefined;
    let reader = preamble === undefined ? new AofReader(0) : undefined;
    let [receivedBytes, commandCount] = [0, 0];
    this.#db = 0;
    for await (let chunk of chunks) {
      receivedBytes += chunk.length;
      if (preamble?.isDone === false) {
        for (const event of parseRdbChunk(preamble, chunk)) await this.#load(event);
        chunk = chunk.subarray(chunk.length - (receivedBytes - preamble.offset));
      }
      if (preamble?.isDone === true) reader ??= new AofReader(preamble.offset);
      reader?.push(chunk);
      for (let command = reader?.next(); command !== undefined; command = reader?.next()) {
        commandCount += 1;
        await this.#accept(command);
      }
      await this.#store.sync();
      requireRunning(stop);
    }
    preamble?.finish();
    this.#endFile(reader?.unfinishedBytes ?? 0, isLast);
    return commandCount;
  }

  /** Reports data that is left out. `detail` is a noun phrase. */
  omit(detail: string, key?: RdbKey): void {
    const isListed = this.#omissions.size < MAX_OMISSIONS || key === undefined;
    if (!isListed) return this.omit(`data of further keys, beyond the first ${MAX_OMISSIONS}`);
    const copy = key && { ...key, name: Uint8Array.from(key.name) };
    this.#omissions.set(key === undefined ? detail : String(this.#omissions.size), {
      kind: 'omitted',
      key: copy,
      detail,
    });
  }

  /**
   * Yields the replayed data. `onProgress` receives the fraction read, except in the first call, which lacks a total.
   */
  async *result(stop: AbortSignal, onProgress: (share: number) => void): RdbEventBatches {
    yield [...this.#omissions.values()];
    let count = 0;
    for await (const events of this.#store.read()) {
      yield this.#hasRunScripts ? [...events].map((event) => this.#withRealExpiry(event)) : events;
      count += 1;
      if (this.#batchCount !== undefined) onProgress(count / this.#batchCount);
      // Reads may complete without any I/O, so yield to the event loop for signal handlers and the progress line.
      if (count % BATCHES_PER_TURN === 0) await nextTurn();
      requireRunning(stop);
    }
    this.#batchCount = count;
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  #endFile(unfinishedBytes: number, isLast: boolean): void {
    const transaction = this.#transaction;
    if (unfinishedBytes === 0 && transaction === undefined) return;
    if (!isLast) throw new CodecError('the file is truncated, although later files continue it: copy it again');
    if (transaction !== undefined && transaction.queue.length < transaction.commandCount) {
      throw new CodecError('the file ends within a large transaction: remove it with redis-check-aof --fix on a copy');
    }
    const part =
      transaction === undefined
        ? `command (${countWithNounText(unfinishedBytes, 'byte')})`
        : `transaction (${countWithNounText(transaction.commandCount, 'command')})`;
    this.omit(`an incomplete ${part} at the end of the append-only file: Redis crashed, or the copy is truncated`);
  }

  /** Writes an event of the preamble to the store. */
  async #load(event: RdbEvent): Promise<void> {
    const open = this.#open;
    switch (event.kind) {
      case 'header':
      case 'aux':
        return;
      case 'omitted':
        return this.omit(event.detail, event.key);
      case 'library':
        return this.#run(0, ['FUNCTION', 'LOAD', event.code]);
      case 'skipped':
        this.#open = undefined;
        return this.#mark(event.key.db, event.key.name, event.detail);
      case 'string': {
        const { db, name, expiresAtMs } = event.key;
        const expiry = expiresAtMs === undefined ? [] : ['PXAT', String(Math.max(1, expiresAtMs))];
        return this.#run(db, ['SET', name, event.value, ...expiry]);
      }
      case 'begin':
        this.#open = { key: event.key, content: new CollectionCommands(event.key.name, event.type) };
        return;
      case 'end':
        if (open?.key.expiresAtMs === undefined) return;
        return this.#run(open.key.db, ['PEXPIREAT', open.key.name, String(open.key.expiresAtMs)]);
      case 'document': {
        if (open === undefined) return;
        const { db, name } = open.key;
        const document = withCanonicalText(event);
        if (typeof document !== 'string') return this.#run(db, ['JSON.SET', name, '$', document.bytes]);
        return this.#load({ kind: 'skipped', key: open.key, reason: 'unreadable', detail: document });
      }
      default: {
        const list = new CommandList();
        open?.content.write(list, event);
        for (const words of list.commands) await this.#run(open?.key.db ?? 0, words);
      }
    }
  }

  async #accept(command: AofCommand): Promise<void> {
    const name = upperCaseArgument(command.args[0]);
    const transaction = this.#transaction;
    if (name === 'MULTI') {
      this.#transaction ??= { queue: [], sizeBytes: 0, commandCount: 0 };
      return;
    }
    if (transaction === undefined) return name === 'EXEC' ? undefined : this.#apply(name, command);
    if (name === 'EXEC' || transaction.sizeBytes > MAX_QUEUED_BYTES) {
      for (const queued of transaction.queue.splice(0)) await this.#apply(upperCaseArgument(queued.args[0]), queued);
      transaction.sizeBytes = 0;
    }
    if (name === 'EXEC') this.#transaction = undefined;
    else {
      transaction.queue.push(command);
      transaction.sizeBytes += command.sizeBytes;
      transaction.commandCount += 1;
    }
  }

  async #apply(name: string, { args, isOversized }: AofCommand): Promise<void> {
    const store = this.#store;
    const leftOut = COMMANDS_LEFT_OUT.get(name);
    if (leftOut !== undefined) return this.omit(leftOut);
    if (isOversized) return this.#fail(this.#db, args, 'an argument exceeds 32 MiB');
    if (changesNoValue(name, args)) return;
    const flushedSlots = flushedSlotsOf(name, args);
    if (flushedSlots !== undefined) await store.flushSlots(flushedSlots);
    else if (name === 'SELECT') this.#db = databaseOf(args[1]);
    else if (name === 'SWAPDB') store.swap(databaseOf(args[1]), databaseOf(args[2]));
    else if (name === 'FLUSHALL') for (const db of store.sourceDatabases) await this.#run(db, ['FLUSHDB']);
    else if (name === 'XCLAIM') for (const words of commandsForClaim(args)) await this.#run(this.#db, words);
    else return this.#run(this.#db, this.#adapted(name, args));
  }

  #adapted(name: string, args: Words): Words {
    if (name === 'EVAL' || name === 'EVALSHA') this.#hasRunScripts = true;
    if (name === 'RESTORE' || name === 'RESTORE-ASKING')
      return withDurationFrom(this.#nowMs, 'RESTORE', asPlainRestore(args));
    if (name === 'XADD' || name === 'XTRIM') {
      const words = withoutIdempotence(args);
      if (words !== args) this.omit(COMMANDS_LEFT_OUT.get('XIDMPRECORD') as string);
      return withoutTrimLimit(words);
    }
    if (name !== 'MOVE' && name !== 'COPY') return withDurationFrom(this.#nowMs, name, args);
    const isDatabase = (at: number): boolean =>
      name === 'MOVE' ? at === 2 : at > 3 && upperCaseArgument(args[at - 1]) === 'DB';
    return args.map((arg, at) => (isDatabase(at) ? String(this.#store.databaseFor(databaseOf(arg))) : arg));
  }

  async #run(db: number, words: Words): Promise<void> {
    const reply = await this.#store.run(db, words);
    if (reply instanceof ErrorReply) await this.#fail(db, words, reply.text);
    this.#runCount += 1;
    if (this.#runCount % COMMANDS_PER_SYNC === 0) await this.#store.sync();
  }

  /**
   * Handles a command that could not be replayed. Redis logs only commands that changed data, so its keys now differ
   * from the source, and are marked to be skipped.
   */
  async #fail(db: number, words: Words, error: string): Promise<void> {
    const name = upperCaseArgument(words[0]);
    const keys = this.#store.changedKeysOf(words);
    if (name === 'FUNCTION' && upperCaseArgument(words[1]) === 'LOAD') {
      return this.omit(`the library ${functionLibraryLabel(Buffer.from(words.at(-1) ?? ''))}: ${error}`);
    }
    if (this.#omissions.size < MAX_OMISSIONS && (keys === undefined || keys.length === 0 || name.startsWith('EVAL'))) {
      this.omit(`the command ${name}, which could not be replayed: any key that it changed may be wrong`);
    }
    const detail =
      keys === undefined ? `changes by ${name}, which Torc lacks` : `a change by ${name} that failed (${error})`;
    // The first argument of an unknown command is usually its key.
    for (const key of (keys ?? [1]).map((at) => words[at])) if (key !== undefined) await this.#mark(db, key, detail);
  }

  async #mark(db: number, name: CommandArgument, detail: string): Promise<void> {
    if (await this.#store.mark(db, name, detail)) return;
    this.omit('the key, which is longer than 64 KiB', { db, name: Buffer.from(name), expiresAtMs: undefined });
  }

  #withRealExpiry(event: RdbEvent): RdbEvent {
    if (event.kind !== 'string' && event.kind !== 'begin') return event;
    const { expiresAtMs } = event.key;
    if (expiresAtMs === undefined || expiresAtMs >= FIRST_REAL_TIME_MS) return event;
    return { ...event, key: { ...event.key, expiresAtMs: this.#nowMs + expiresAtMs } };
  }
}

class CommandList implements CommandWriter {
  readonly commands: CommandArgument[][] = [];

  begin(name: CommandArgument): void {
    this.commands.push([name]);
  }

  word(word: CommandArgument): void {
    this.commands.at(-1)?.push(word);
  }

  command(...words: readonly CommandArgument[]): void {
    this.commands.push([...words]);
  }
}

function databaseOf(arg: CommandArgument | undefined): number {
  const text = upperCaseArgument(arg);
  if (!/^\d{1,9}$/.test(text)) throw new CodecError('a command of the append-only file names an invalid database');
  return Number(text);
}

function requireRunning(stop: AbortSignal): void {
  if (stop.aborted) throw new ImportError('interrupted');
}
