/**
 * SAVE, BGSAVE and LASTSAVE: a checkpoint in the data directory, one at a time. As with Redis's dump file, the new one takes
 * the place of the one before, which is removed once the new one is there.
 */
import { USERS_FILE } from '../acl/users-file.ts';

export interface SavePorts {
  /** Writes a consistent copy of everything acknowledged under a name, with these other files of the directory. */
  checkpoint(name: string, otherFiles: readonly string[]): Promise<unknown>;
  /** Names of the copies that there are. */
  list(): Promise<readonly string[]>;
  remove(name: string): Promise<void>;
  wallMs(): number;
  /** Records written since the start. */
  writes(): number;
}

/** Names of copies that SAVE made; those under other names are left alone. */
export const SAVE_NAME: RegExp = /^save-\d+$/;

export class Saves {
  readonly #ports: SavePorts;
  #isRunning = false;
  #lastMs: number;
  #savedWrites: number;
  #succeeded = true;

  constructor(ports: SavePorts) {
    this.#ports = ports;
    this.#lastMs = ports.wallMs();
    this.#savedWrites = ports.writes();
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** When the last one succeeded, or this process began. */
  get lastMs(): number {
    return this.#lastMs;
  }

  /** Records written since the last one that succeeded began, or since this process did. */
  get changesSinceLast(): number {
    return this.#ports.writes() - this.#savedWrites;
  }

  get lastSucceeded(): boolean {
    return this.#succeeded;
  }

  /** Settles when the copy is there and durable. Not while one is running. */
  async save(): Promise<void> {
    this.#isRunning = true;
    const [outcome] = await Promise.allSettled([this.#save()]);
    this.#isRunning = false;
    this.#succeeded = outcome.status === 'fulfilled';
    if (outcome.status === 'rejected') throw outcome.reason as Error;
  }

  async #save(): Promise<void> {
    const ports = this.#ports;
    const before = (await ports.list()).filter((name) => SAVE_NAME.test(name));
    const wallMs = ports.wallMs();
    // Two within one millisecond, or a clock set back, must not meet under one name.
    const newest = Math.max(0, ...before.map((name) => Number(name.slice('save-'.length))));
    const name = `save-${Math.max(wallMs, newest + 1)}`;
    const writes = ports.writes();
    try {
      await ports.checkpoint(name, [USERS_FILE]);
    } catch (error) {
      // Its hard links would keep the space of compacted tables until a later SAVE succeeds.
      await Promise.allSettled([ports.remove(name)]);
      throw error;
    }
    this.#savedWrites = writes;
    this.#lastMs = wallMs;
    for (const old of before) await ports.remove(old);
  }
}
