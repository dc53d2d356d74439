/**
 * This node's boots as recorded on this disk, newest last. If a peer has recorded a boot that is not in this list, the
 * node has run on a different disk.
 */
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { AtomicFile } from '@torc/node/documents/atomic-file';
import { decodeNodeBootList, encodeNodeBootList, isSameBoot, type NodeBoot } from './boot-list.ts';

/**
 * Maximum number of this node's boots that are recorded on disk. Older ones are dropped. A peer that reports a boot
 * older than all recorded ones is assumed to be out of date, so its report does not count as evidence that this disk
 * has lost data.
 */
const MAX_STARTS = 1024;

export class OwnBootHistory {
  readonly #file: AtomicFile;
  readonly #actor: number;
  #boots: readonly NodeBoot[] = [];
  #wasAccepted = false;

  /** Loads this node's list of boots from `file`. Throws a `DamageError` if the file is malformed. */
  constructor(file: AtomicFile, actor: number) {
    this.#file = file;
    this.#actor = actor;
    const bytes = file.read();
    if (bytes === undefined) return;
    const { starts, wasAccepted } = decodeNodeBootList(bytes, file.path);
    this.#boots = starts;
    this.#wasAccepted = wasAccepted;
  }

  /** Whether enough peers have ever accepted this node's startup handshake while the node was using this disk. */
  get wasAccepted(): boolean {
    return this.#wasAccepted;
  }

  get all(): readonly NodeBootCountAndBootId[] {
    return this.#boots;
  }

  knows(start: NodeBootCountAndBootId): boolean {
    const [oldest] = this.#boots;
    if (this.#boots.length === MAX_STARTS && oldest !== undefined && start.boot < oldest.boot) return true;
    return this.#boots.some((own) => isSameBoot(own, start));
  }

  /**
   * Durably adds a boot to the list: the current one, or an earlier one that this disk had lost. Rejects with a
   * `DiskError`.
   */
  async add({ boot, bootId }: NodeBootCountAndBootId): Promise<void> {
    const starts = [...this.#boots, { actor: this.#actor, boot, bootId }].slice(-MAX_STARTS);
    await this.#save(starts, this.#wasAccepted);
  }

  /**
   * Durably clears this node's list of its own boots. Any peer that has recorded an earlier boot will then detect this
   * disk as stale. The promise rejects with a `DiskError` if the write fails.
   */
  async clear(): Promise<void> {
    await this.#save([], this.#wasAccepted);
  }

  /**
   * Durably records that enough peers have accepted this node's startup handshake while the node was using this disk.
   * Rejects with a `DiskError`.
   */
  async markAccepted(): Promise<void> {
    if (!this.#wasAccepted) await this.#save(this.#boots, true);
  }

  async #save(starts: readonly NodeBoot[], wasAccepted: boolean): Promise<void> {
    await this.#file.save(encodeNodeBootList({ wasAccepted, starts }));
    this.#boots = starts;
    this.#wasAccepted = wasAccepted;
  }
}
