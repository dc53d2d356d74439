/**
 * Finds the keys on this leader that commands across slots keep locked for much of the time. It measures time, because
 * the number of commands that saturates a key depends on the network and the disks.
 */
import { latin1Bytes } from '@torc/base/bytes';
import { BusiestKey } from './busiest-key.ts';

const MINUTE_MS = 60_000;

/** A key that is locked for more of a minute has little room for bursts. */
const CONTENDED_MS = MINUTE_MS / 4;

/** A lock counts for at most this long, so that a few large commands or a failover do not look like contention. */
const MAX_COUNTED_MS = CONTENDED_MS / 30;

/** Further keys of one lock are not counted. */
const MAX_COUNTED_KEYS = 64;

/** The field names are public. */
export interface ContendedKey {
  readonly db: number;
  /** Printable ASCII. Null for a user who may not read all keys of the database. It must not be logged. */
  readonly prefix: string | null;
}

/** A database's measurement window. It starts when the first lock is reported after the previous window. */
interface Minute {
  readonly endMs: number;
  readonly busiest: BusiestKey;
}

export class LockContention {
  /** Both maps are keyed by database. */
  readonly #minutes = new Map<number, Minute>();
  readonly #findings = new Map<number, { readonly prefix: string; readonly untilMs: number }>();

  /** Reports a lock that has ended. `keys` has one character per byte, and the times are monotonic. */
  addLock(db: number, keys: Iterable<string>, grantedMs: number, nowMs: number): void {
    let minute = this.#minutes.get(db);
    if (minute === undefined || nowMs >= minute.endMs) {
      minute = { endMs: nowMs + MINUTE_MS, busiest: new BusiestKey() };
      this.#minutes.set(db, minute);
    }
    const { busiest, endMs } = minute;
    let count = 0;
    for (const key of keys) {
      busiest.add({ bytes: latin1Bytes(key), start: 0, end: key.length }, Math.min(nowMs - grantedMs, MAX_COUNTED_MS));
      if ((count += 1) === MAX_COUNTED_KEYS) break;
    }
    if (busiest.weight > CONTENDED_MS) this.#findings.set(db, { prefix: busiest.prefix, untilMs: endMs + MINUTE_MS });
  }

  /** Returns the busiest key of each database, if it was contended in this minute or the previous one. */
  contendedKeys(nowMs: number): ContendedKey[] {
    return [...this.#findings].filter(([, { untilMs }]) => nowMs < untilMs).map(([db, { prefix }]) => ({ db, prefix }));
  }
}
