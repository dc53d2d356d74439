/**
 * Tells the parts of a node that a client's key was written, like `signalModifiedKey` in Valkey.
 *
 * 1. A standalone node or a leader signals every write to such a key, once reads can see it and before it is committed.
 *    Pages, and the records that a follower copies from its leader, are not signalled.
 * 2. A part listens only while it has work to do, so most writes call no listener. A signal allocates nothing.
 */
import type { EngineKey } from '@torc/storage/key';

/**
 * - `write`: a command, a hint or a merge stored a record.
 * - `expiry`: a key's only value had expired, and became a tombstone.
 * - `absence`: a key without a value was deleted (`absence.ts`).
 */
export type KeyWriteCause = 'write' | 'expiry' | 'absence';

/** The key is valid only during the call. A listener must not write. */
export type KeyWriteListener = (key: EngineKey, cause: KeyWriteCause) => void;

/** The listeners in the order in which they are called, and the causes that each receives. */
const LISTENERS = [
  { name: 'feed', causes: ['write', 'expiry', 'absence'] },
  { name: 'rows', causes: ['write', 'expiry', 'absence'] },
  { name: 'tracking', causes: ['write', 'expiry'] },
  { name: 'swap', causes: ['write'] },
  { name: 'locks', causes: ['write', 'absence'] },
  { name: 'transactions', causes: ['write', 'expiry', 'absence'] },
  { name: 'watch-turns', causes: ['write', 'expiry', 'absence'] },
  { name: 'waiters', causes: ['write'] },
] as const;

type ListenerName = (typeof LISTENERS)[number]['name'];

interface Subscription {
  readonly causes: readonly KeyWriteCause[];
  readonly listener: KeyWriteListener;
}

export class KeyWriteSignal {
  readonly #listeners = new Map<ListenerName, KeyWriteListener | undefined>();
  /** Replaced on every change, because a listener may remove itself during a signal. */
  #active: readonly Subscription[] = [];
  #isAbsence = false;

  /** Installs a part's listener. `undefined` removes it. */
  set(name: ListenerName, listener: KeyWriteListener | undefined): void {
    if (this.#listeners.get(name) === listener) return;
    this.#listeners.set(name, listener);
    const active: Subscription[] = [];
    for (const { name: other, causes } of LISTENERS) {
      const installed = this.#listeners.get(other);
      if (installed !== undefined) active.push({ causes, listener: installed });
    }
    this.#active = active;
  }

  has(name: ListenerName): boolean {
    return this.#listeners.get(name) !== undefined;
  }

  signal(key: EngineKey, cause: KeyWriteCause): void {
    if (this.#active.length > 0) this.#notify(key, this.#isAbsence ? 'absence' : cause);
  }

  /** Runs `work`, whose writes have the cause `absence`. */
  asAbsence(work: () => void): void {
    this.#isAbsence = true;
    try {
      work();
    } finally {
      this.#isAbsence = false;
    }
  }

  #notify(key: EngineKey, cause: KeyWriteCause): void {
    for (const { causes, listener } of this.#active) if (causes.includes(cause)) listener(key, cause);
  }
}
