/**
 * Notices the large databases that are scanned for a prefix again and again, so that the status can suggest an index.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Engine } from '@torc/storage/engine';

/** Published in `docs/using/ordered-keys.md`. */
const MIN_KEYS = 100_000;
const MIN_SCANS = 3;
const WITHIN_MS = 3_600_000;

export class UnindexedScans {
  readonly #clock: Clock;
  readonly #engine: Engine;
  /** The times of each database's last few scans. */
  readonly #timesMs = new Map<number, readonly number[]>();

  constructor(clock: Clock, engine: Engine) {
    this.#clock = clock;
    this.#engine = engine;
  }

  /** Call when a scan begins that an index would have served. */
  note(db: number): void {
    if (this.#engine.keyCount(db) < MIN_KEYS) return;
    this.#timesMs.set(db, [...(this.#timesMs.get(db) ?? []), this.#clock.monotonicMs()].slice(-MIN_SCANS));
  }

  /** It is empty if the operator has ruled out an index. */
  get databases(): number[] {
    const { keyIndex } = this.#engine.parts;
    const sinceMs = this.#clock.monotonicMs() - WITHIN_MS;
    return [...this.#timesMs]
      .filter(([, times]) => times.length === MIN_SCANS && times.every((ms) => ms >= sinceMs))
      .flatMap(([db]) => (keyIndex.isAllowed && !keyIndex.has(db) ? [db] : []))
      .sort((a, b) => a - b);
  }
}
