/**
 * The starts of its peers that this node has heard of, on its disk: by it a disk that went back in time is told.
 *
 * A start is noted after the one that was known before, and only when the peer's disk knows of that one, too. So what is
 * known here is never written over by a disk that has forgotten it, however often that starts.
 */
import type { StartName } from '@torc/wire/peer/messages';
import type { AtomicFile } from './atomic-file.ts';
import { decodeStarts, encodeStarts, sameStart } from './start-list.ts';

export class HeardStarts {
  readonly #file: AtomicFile;
  readonly #heard = new Map<number, StartName>();
  /** How often something was heard, and up to which of these all is durable. */
  #version = 0;
  #savedVersion = 0;

  /** Throws a `DamageError`. */
  constructor(file: AtomicFile) {
    this.#file = file;
    const bytes = file.read();
    if (bytes === undefined) return;
    for (const { actor, boot, life } of decodeStarts(bytes, file.path).starts) this.#heard.set(actor, { boot, life });
  }

  /** The last known start of a peer. */
  of(actor: number): StartName | undefined {
    return this.#heard.get(actor);
  }

  /**
   * A peer has started. Settles with `undefined` when that is noted, durably; else with the start that is known and that
   * the peer has not said it knows of. `DiskError`: nobody can say whether it is noted.
   */
  async record(actor: number, start: StartName, after: StartName | undefined): Promise<StartName | undefined> {
    const known = this.#heard.get(actor);
    if (known !== undefined && !sameStart(known, start) && !sameStart(known, after)) return known;
    if (!sameStart(known, start)) {
      this.#heard.set(actor, { boot: start.boot, life: start.life });
      this.#version += 1;
    }
    const version = this.#version;
    if (this.#savedVersion < version) {
      await this.#file.save(this.#bytes());
      this.#savedVersion = Math.max(this.#savedVersion, version);
    }
    return undefined;
  }

  #bytes(): Uint8Array {
    const starts = [...this.#heard].map(([actor, start]) => ({ actor, ...start }));
    return encodeStarts({ hasMet: false, starts: starts.sort((a, b) => a.actor - b.actor) });
  }
}
