/**
 * SAVE, BGSAVE and LASTSAVE: writes checkpoints into the data directory, one at a time. Like Redis's dump file, a new
 * checkpoint replaces the previous one, which is removed once the new one is complete.
 *
 * A backup job that was written for Redis saves, and then copies Redis's file. The node never updates that file, so a
 * save is refused while it exists.
 */
import type { SaveCommandCheckpointer } from '@torc/commands/admin/admin-server';
import { CHECKPOINT_STATE_FILES } from './state-files.ts';

export interface CheckpointStorage {
  /**
   * Writes a checkpoint called `name`: a consistent copy of all acknowledged data. The files in `otherFiles` are
   * included in it.
   */
  checkpoint(name: string, otherFiles: readonly string[]): Promise<unknown>;
  /** The names of the existing checkpoints. */
  list(): Promise<readonly string[]>;
  remove(name: string): Promise<void>;
  /** The paths of Redis's data files that exist now. */
  findRedisFiles(): readonly string[];
  onFailure(reason: string): void;
  wallMs(): number;
  /** Returns the number of records written since the process started. */
  writes(): number;
}

/** Matches checkpoints made by SAVE. Checkpoints with other names are never removed. */
export const SAVED_CHECKPOINT_NAME_PATTERN: RegExp = /^save-\d+$/;

export const STALE_FILES_REMEDY =
  "change backup jobs to torc backup create, or to torc export for an RDB file, and move Redis's files elsewhere once they are imported";

/** The field names are public. */
export interface SaveStatus {
  /** The reason why the last SAVE or BGSAVE failed, or null. */
  readonly lastError: string | null;
  /** Whether it was refused because of Redis's files. */
  readonly wasRefused: boolean;
  readonly redisFiles: readonly string[];
}

export class CheckpointSaver implements SaveCommandCheckpointer {
  readonly #ports: CheckpointStorage;
  #isRunning = false;
  #lastMs: number;
  #savedWrites: number;
  #failure: { readonly reason: string; readonly isRefusal: boolean } | undefined;
  /** The name of the checkpoint that is being written. */
  #unfinished: string | undefined;

  constructor(ports: CheckpointStorage) {
    this.#ports = ports;
    this.#lastMs = ports.wallMs();
    this.#savedWrites = ports.writes();
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The time of the last successful save, or of the process start. */
  get lastMs(): number {
    return this.#lastMs;
  }

  /** Records written since the last successful save began, or since the process started. */
  get changesSinceLast(): number {
    return this.#ports.writes() - this.#savedWrites;
  }

  get lastSucceeded(): boolean {
    return this.#failure === undefined;
  }

  status(): SaveStatus {
    const { reason = null, isRefusal = false } = this.#failure ?? {};
    return { lastError: reason, wasRefused: isRefusal, redisFiles: this.#ports.findRedisFiles() };
  }

  admit(): string | undefined {
    if (this.#isRunning) return 'ERR Background save already in progress';
    const files = this.#ports
      .findRedisFiles()
      .join(', ')
      .replaceAll(/[\r\n]/g, ' ');
    if (files === '') return undefined;
    const reason = `Torc never updates ${files}, so a backup job would copy stale data: ${STALE_FILES_REMEDY}`;
    this.#fail(reason, true);
    return `ERR nothing was saved: ${reason}`;
  }

  /** Resolves when the checkpoint is durable. Call `admit` first. */
  async save(): Promise<void> {
    this.#isRunning = true;
    const [outcome] = await Promise.allSettled([this.#save()]);
    this.#isRunning = false;
    this.#unfinished = undefined;
    this.#failure = undefined;
    if (outcome.status === 'fulfilled') return;
    this.#fail((outcome.reason as Error).message, false);
    throw outcome.reason as Error;
  }

  /** Clients see a failure in the INFO field `rdb_last_bgsave_status`. */
  saveInBackground(): void {
    this.save().catch(() => undefined);
  }

  /** Needs no free space. A running save is not affected. */
  async deleteAll(): Promise<void> {
    const finished = (await this.#list()).filter((name) => name !== this.#unfinished);
    for (const name of finished) await this.#ports.remove(name);
  }

  #fail(reason: string, isRefusal: boolean): void {
    this.#failure = { reason, isRefusal };
    this.#ports.onFailure(reason);
  }

  async #list(): Promise<string[]> {
    return (await this.#ports.list()).filter((name) => SAVED_CHECKPOINT_NAME_PATTERN.test(name));
  }

  async #save(): Promise<void> {
    const ports = this.#ports;
    const before = await this.#list();
    const wallMs = ports.wallMs();
    // Keep names unique if two saves fall in the same millisecond, or the clock was set back.
    const newest = Math.max(0, ...before.map((name) => Number(name.slice('save-'.length))));
    const name = `save-${Math.max(wallMs, newest + 1)}`;
    const writes = ports.writes();
    this.#unfinished = name;
    try {
      await ports.checkpoint(name, CHECKPOINT_STATE_FILES);
    } catch (error) {
      // Remove the partial checkpoint. Its hard links would otherwise keep obsolete tables on disk until a later SAVE
      // succeeds.
      await Promise.allSettled([ports.remove(name)]);
      throw error;
    }
    this.#savedWrites = writes;
    this.#lastMs = wallMs;
    for (const old of before) await ports.remove(old);
  }
}
