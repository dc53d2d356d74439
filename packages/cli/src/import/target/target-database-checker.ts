/** The databases that an import writes to. A source does not list its databases, so each is checked at first use. */
import { ImportError } from '../import-error.ts';
import type { ImportTarget } from './target.ts';

export class TargetDatabaseChecker {
  readonly claimed: Set<number> = new Set();
  readonly #target: ImportTarget;
  readonly #advice: string | undefined;

  /** With `advice`, a database that has keys is refused, and the message ends with that text. */
  constructor(target: ImportTarget, advice: string | undefined) {
    this.#target = target;
    this.#advice = advice;
  }

  async claim(db: number): Promise<void> {
    if (this.claimed.has(db)) return;
    if (this.#advice !== undefined && (await this.#target.countKeys(db, 1)) > 0) {
      throw new ImportError(`database ${db} of the target already has keys: ${this.#advice}`);
    }
    await this.#target.open(db);
    await this.#target.markUsesUnknown(db);
    this.claimed.add(db);
  }
}
