/**
 * MULTI, EXEC, DISCARD, WATCH and UNWATCH: what a connection has queued, and the keys it watches.
 *
 * One replica exists and EXEC runs its commands in one turn, so nothing comes between them; their writes are in one
 * batch of the log, so a crash keeps all of them or none. A watched key is remembered by the stamp of its version:
 * every write changes that. On a ring EXEC brings all of it to the leader of the keys (`led/exec.ts`).
 */
import type { EngineKey } from '@torc/storage/key';
import type { Command } from './command.ts';
import { copyArgs, type CommandArgs } from './args.ts';
import { commandKeys } from './table/keys.ts';
import { waitForRead } from './key-access.ts';
import type { Session } from './session.ts';

/** Limits of one connection's queue and watched keys. Published in `docs/operating/limits.md`. */
export const MOST_QUEUED_BYTES: number = 64 * 1024 * 1024;
export const MOST_QUEUED_COMMANDS: number = 65_536;
export const MOST_WATCHED_KEYS = 65_536;

/** Counted for a queued command, or a watched key, beside its bytes: the objects that keep it. */
const QUEUED_OVERHEAD_BYTES = 256;

export interface QueuedCommand {
  readonly command: Command;
  readonly args: CommandArgs;
  /** Where it runs; without it, where the session is by then. */
  readonly db?: number | undefined;
}

/** The version of a key when it was watched. */
interface KeyVersion {
  readonly stamp: number;
  readonly wasLive: boolean;
}

export interface WatchedKey extends KeyVersion {
  readonly key: EngineKey;
}

export class Transaction {
  /** Set by MULTI. */
  isOpen = false;
  /** A command was refused while it was queued: EXEC refuses too. */
  isSpoilt = false;
  /** For the check of rights: the database that the last queued SELECT picks. */
  db: number | undefined;
  readonly queue: QueuedCommand[] = [];
  readonly #watched: WatchedKey[] = [];
  readonly #names = new Set<string>();
  #bytes = 0;

  /** The approximate memory that it holds. */
  get keptBytes(): number {
    return this.#bytes;
  }

  get watched(): readonly WatchedKey[] {
    return this.#watched;
  }

  /** `false`: it does not fit any more. */
  enqueue(command: Command, args: CommandArgs, db?: number): boolean {
    const copy = copyArgs(args);
    this.#bytes += copy.bytes.length + copy.count * 8 + QUEUED_OVERHEAD_BYTES;
    if (this.#bytes > MOST_QUEUED_BYTES || this.queue.length >= MOST_QUEUED_COMMANDS) return false;
    this.queue.push({ command, args: copy, db });
    return true;
  }

  /** `false`: it watches too many already. Throws what reading the key throws; then nothing changed. */
  watch(session: Session, key: EngineKey): boolean {
    return this.remember(key, () => look(session, key));
  }

  /** As `watch`, of a key that `version` has looked at. */
  remember(key: EngineKey, version: () => KeyVersion): boolean {
    // Once is enough: what it was the first time is what counts.
    const name = `${key.bucket}:${Buffer.from(key.bytes).toString('latin1')}`;
    if (this.#names.has(name)) return true;
    const bytes = key.bytes.length * 2 + QUEUED_OVERHEAD_BYTES;
    if (this.#watched.length >= MOST_WATCHED_KEYS || this.#bytes + bytes > MOST_QUEUED_BYTES) return false;
    this.#watched.push({ key, ...version() });
    this.#names.add(name);
    this.#bytes += bytes;
    return true;
  }

  /** Whether a watched key is not what it was: written, deleted, or expired since. */
  isStale(session: Session): boolean {
    for (const { key, stamp, wasLive } of this.#watched) {
      const now = look(session, key);
      waitForRead(session);
      if (now.stamp !== stamp || now.wasLive !== wasLive) return true;
    }
    return false;
  }

  unwatch(): void {
    this.#watched.length = 0;
    this.#names.clear();
  }

  /** The keys that EXEC reads: the watched ones and those of the queue, each in the bucket that is selected by then. */
  places(session: Session): EngineKey[] {
    const keys = this.#watched.map(({ key }) => key);
    const { args, db } = session;
    for (const queued of this.queue) {
      session.args = queued.args;
      session.db = queued.db ?? session.db;
      if (queued.command.name === 'select') session.db = session.integer(1) ?? session.db;
      else keys.push(...commandKeys(queued.command, session));
    }
    session.args = args;
    session.db = db;
    return keys;
  }
}

export function look(session: Session, key: EngineKey): KeyVersion {
  const { bucket, bytes, start, end } = key;
  const { keyspace, view } = session;
  const wasLive = keyspace.read(bucket, bytes, start, end, view);
  return { stamp: keyspace.stampOf(bucket, bytes, start, end), wasLive };
}

/** Commands that are run at once inside MULTI. */
const AT_ONCE: ReadonlySet<string> = new Set(['exec', 'discard', 'multi', 'watch', 'quit', 'reset']);

/** Queues the command if the connection is inside MULTI, and answers so. `false`: it is to be run. */
export function queued(session: Session, command: Command): boolean {
  const { transaction, reply } = session;
  if (transaction === undefined || !transaction.isOpen || AT_ONCE.has(command.name)) return false;
  const needsBegin = command.begin !== undefined && command.mayQueue?.(session) !== true;
  if (needsBegin || command.flags.includes('no_multi')) {
    transaction.isSpoilt = true;
    reply.error('ERR Command not allowed inside a transaction');
  } else if (!transaction.enqueue(command, session.args)) {
    transaction.isSpoilt = true;
    reply.error(`ERR a transaction has at most ${MOST_QUEUED_COMMANDS} commands and ${MOST_QUEUED_BYTES} bytes`);
  } else {
    reply.status('QUEUED');
    if (session.info.monitors.any) session.info.monitors.feed(session, command);
  }
  return true;
}

/** Ends it, whatever became of it: what was queued and watched is forgotten. */
export function endTransaction(session: Session): void {
  session.transaction = undefined;
}
