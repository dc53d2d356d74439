/**
 * The commands that a client has queued since MULTI, and the keys that it watches. For each watched key it stores the
 * timestamp of the key's version, which every write changes.
 */
import { latin1Text } from '@torc/base/bytes';
import type { EngineKey } from '@torc/storage/key';
import { copyArgs, type CommandArgs } from './args.ts';

/**
 * Per-connection limits on the commands queued by MULTI and on the watched keys. Published in
 * `docs/reference/limits.md`.
 */
export const MAX_QUEUED_BYTES: number = 64 * 1024 * 1024;
export const MAX_QUEUED_COMMANDS: number = 65_536;
export const MAX_WATCHED_KEYS = 65_536;

/** The memory overhead charged for each queued command and watched key. */
const QUEUED_OVERHEAD_BYTES = 256;

export interface QueuedCommand<Command> {
  readonly command: Command;
  readonly args: CommandArgs;
  /** The command's database. Set only in a forwarded transaction, which contains no SELECT commands. */
  readonly db?: number | undefined;
}

export interface KeyVersion {
  readonly stamp: number;
  readonly wasLive: boolean;
}

export interface WatchedKey extends KeyVersion {
  readonly key: EngineKey;
}

export class Transaction<Command> {
  /**
   * Whether MULTI has been called, so that commands are being queued. It is false while the client has only called
   * WATCH.
   */
  isOpen = false;
  /** A command was rejected instead of queued, or WATCH exceeded its limit, so EXEC runs nothing. */
  hasFailed = false;
  /** A read after WATCH was served without the leader, so EXEC runs nothing. */
  hasStaleRead = false;
  /** The first watched key that EXEC has found changed. */
  changedKey: EngineKey | undefined;
  /**
   * The database chosen by the last queued SELECT, if any. Later queued commands have their ACL permissions checked
   * against it.
   */
  db: number | undefined;
  /** How many queued commands the statistics have counted, so that a restart does not count them again. */
  countedCommands = 0;
  readonly queue: QueuedCommand<Command>[] = [];
  readonly #watched: WatchedKey[] = [];
  readonly #names = new Set<string>();
  /** The names of the keys for which WATCH has failed, and has not succeeded before or since. */
  #missedNames: Set<string> | undefined;
  #bytes = 0;
  #argumentCount = 0;

  /** The number of queued arguments and watched keys. */
  get size(): number {
    return this.#argumentCount + this.#watched.length;
  }

  /** The approximate memory that the transaction holds. */
  get keptBytes(): number {
    return this.#bytes;
  }

  get watched(): readonly WatchedKey[] {
    return this.#watched;
  }

  get hasMissedWatch(): boolean {
    return this.#missedNames !== undefined && this.#missedNames.size > 0;
  }

  /** Whether EXEC runs nothing, whatever the versions of the watched keys are. */
  get mustAbort(): boolean {
    return this.hasFailed || this.hasStaleRead || this.hasMissedWatch;
  }

  /** Returns `false` if the queue is full. */
  enqueue(command: Command, args: CommandArgs, db?: number): boolean {
    const copy = copyArgs(args);
    this.#bytes += copy.bytes.length + copy.count * 8 + QUEUED_OVERHEAD_BYTES;
    if (this.#bytes > MAX_QUEUED_BYTES || this.queue.length >= MAX_QUEUED_COMMANDS) return false;
    this.#argumentCount += copy.count;
    this.queue.push({ command, args: copy, db });
    return true;
  }

  /** Returns `false` if too many keys are watched. A key that is watched already keeps its first version. */
  watch(watched: WatchedKey): boolean {
    const name = nameOf(watched.key);
    if (this.#names.has(name)) {
      if (this.#missedNames?.delete(name) !== true) return true;
    } else if (!this.#addName(name, watched.key)) return false;
    this.#watched.push(watched);
    return true;
  }

  /** Records that WATCH could not read a key's version. Returns `false` if too many keys are watched. */
  missWatch(key: EngineKey): boolean {
    const name = nameOf(key);
    if (this.#names.has(name)) return true;
    if (!this.#addName(name, key)) return false;
    (this.#missedNames ??= new Set()).add(name);
    return true;
  }

  unwatch(): void {
    this.#watched.length = 0;
    this.#names.clear();
  }

  #addName(name: string, key: EngineKey): boolean {
    const bytes = key.bytes.length * 2 + QUEUED_OVERHEAD_BYTES;
    if (this.#names.size >= MAX_WATCHED_KEYS || this.#bytes + bytes > MAX_QUEUED_BYTES) return false;
    this.#names.add(name);
    this.#bytes += bytes;
    return true;
  }
}

function nameOf({ bucket, bytes }: EngineKey): string {
  return `${bucket}:${latin1Text(bytes)}`;
}
