/**
 * SAVE, BGSAVE and LASTSAVE: writes checkpoints into the data directory, one at a time. Like Redis's dump file, a new
 * checkpoint replaces the previous one, which is removed once the new one is complete.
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
  wallMs(): number;
  /** Returns the number of records written since the process started. */
  writes(): number;
}

/** Matches checkpoints made by SAVE. Checkpoints with other names are never removed. */
export const SAVED_CHECKPOINT_NAME_PATTERN: RegExp = /^save-\d+$/;

export class CheckpointSaver implements SaveCommandCheckpointer {
  readonly #ports: CheckpointStorage;
  #isRunning = false;
  #lastMs: number;
  #savedWrites: number;
  #succeeded = true;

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
    return this.#succeeded;
  }

  /** Resolves when the checkpoint is durable. Must not be called while a save is running. */
  async save(): Promise<void> {
    this.#isRunning = true;
    const [outcome] = await Promise.allSettled([this.#save()]);
    this.#isRunning = false;
    this.#succeeded = outcome.status === 'fulfilled';
    if (outcome.status === 'rejected') throw outcome.reason as Error;
  }

  /** Clients see a failure in the INFO field `rdb_last_bgsave_status`. */
  saveInBackground(): void {
    this.save().catch(() => undefined);
  }

  async #save(): Promise<void> {
    const ports = this.#ports;
    const before = (await ports.list()).filter((name) => SAVED_CHECKPOINT_NAME_PATTERN.test(name));
    const wallMs = ports.wallMs();
    // Keep names unique if two saves fall in the same millisecond, or the clock was set back.
    const newest = Math.max(0, ...before.map((name) => Number(name.slice('save-'.length))));
    const name = `save-${Math.max(wallMs, newest + 1)}`;
    const writes = ports.writes();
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
