/**
 * This node's boots as recorded on this disk, newest last. If a peer has recorded a boot that is not in this list, the
 * node has run on a different disk.
 */
import type { StartName } from '@torc/wire/peer/messages';
import type { AtomicFile } from './atomic-file.ts';
import { decodeStarts, encodeStarts, sameStart, type NamedStart } from './start-list.ts';

/**
 * Maximum number of this node's boots that are recorded on disk. Older ones are dropped. A peer that reports a boot
 * older than all recorded ones is assumed to be out of date, so its report does not count as evidence that this disk
 * has lost data.
 */
const MAX_STARTS = 1024;

export class OwnStarts {
  readonly #file: AtomicFile;
  readonly #actor: number;
  #starts: readonly NamedStart[] = [];
  #hasMet = false;

  /** Loads this node's list of boots from `file`. Throws a `DamageError` if the file is malformed. */
  constructor(file: AtomicFile, actor: number) {
    this.#file = file;
    this.#actor = actor;
    const bytes = file.read();
    if (bytes === undefined) return;
    const { starts, hasMet } = decodeStarts(bytes, file.path);
    this.#starts = starts;
    this.#hasMet = hasMet;
  }

  /** Whether a peer has ever accepted this node's startup handshake while the node was using this disk. */
  get hasMet(): boolean {
    return this.#hasMet;
  }

  knows(start: StartName): boolean {
    const [oldest] = this.#starts;
    if (this.#starts.length === MAX_STARTS && oldest !== undefined && start.boot < oldest.boot) return true;
    return this.#starts.some((own) => sameStart(own, start));
  }

  /**
   * Durably adds a boot to the list: the current one, or an earlier one that this disk had lost. Rejects with a
   * `DiskError`.
   */
  async add({ boot, life }: StartName): Promise<void> {
    const starts = [...this.#starts, { actor: this.#actor, boot, life }].slice(-MAX_STARTS);
    await this.#save(starts, this.#hasMet);
  }

  /**
   * Durably clears this node's list of its own boots. Any peer that has recorded an earlier boot will then detect this
   * disk as stale. The promise rejects with a `DiskError` if the write fails.
   */
  async clear(): Promise<void> {
    await this.#save([], this.#hasMet);
  }

  /**
   * Durably records that a peer has accepted this node's startup handshake while the node was using this disk. Rejects
   * with a `DiskError`.
   */
  async met(): Promise<void> {
    if (!this.#hasMet) await this.#save(this.#starts, true);
  }

  async #save(starts: readonly NamedStart[], hasMet: boolean): Promise<void> {
    await this.#file.save(encodeStarts({ hasMet, starts }));
    this.#starts = starts;
    this.#hasMet = hasMet;
  }
}
