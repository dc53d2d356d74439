/** The starts that this disk has recorded, newest last. A peer that knows another start has met a different disk. */
import type { StartName } from '@torc/wire/peer/messages';
import type { AtomicFile } from './atomic-file.ts';
import { decodeStarts, encodeStarts, sameStart, type NamedStart } from './start-list.ts';

/** Older ones are forgotten; a peer that knows one of them is believed to be behind. */
const MAX_STARTS = 1024;

export class OwnStarts {
  readonly #file: AtomicFile;
  readonly #actor: number;
  #starts: readonly NamedStart[] = [];
  #hasMet = false;

  /** Throws a `DamageError`. */
  constructor(file: AtomicFile, actor: number) {
    this.#file = file;
    this.#actor = actor;
    const bytes = file.read();
    if (bytes === undefined) return;
    const { starts, hasMet } = decodeStarts(bytes, file.path);
    this.#starts = starts;
    this.#hasMet = hasMet;
  }

  /** Whether any start of this disk has met a peer. */
  get hasMet(): boolean {
    return this.#hasMet;
  }

  knows(start: StartName): boolean {
    const [oldest] = this.#starts;
    if (this.#starts.length === MAX_STARTS && oldest !== undefined && start.boot < oldest.boot) return true;
    return this.#starts.some((own) => sameStart(own, start));
  }

  /** Another start, this one or one that was forgotten. Durable when it settles. `DiskError`. */
  async add({ boot, life }: StartName): Promise<void> {
    const starts = [...this.#starts, { actor: this.#actor, boot, life }].slice(-MAX_STARTS);
    await this.#save(starts, this.#hasMet);
  }

  /** Forgets all starts, so that any peer that knows one objects to this disk. Durable when it settles. `DiskError`. */
  async clear(): Promise<void> {
    await this.#save([], this.#hasMet);
  }

  /** A peer was met. Durable when it settles. `DiskError`. */
  async met(): Promise<void> {
    if (!this.#hasMet) await this.#save(this.#starts, true);
  }

  async #save(starts: readonly NamedStart[], hasMet: boolean): Promise<void> {
    await this.#file.save(encodeStarts({ hasMet, starts }));
    this.#starts = starts;
    this.#hasMet = hasMet;
  }
}
