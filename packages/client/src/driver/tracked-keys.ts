/**
 * The keys whose changes a store waits for. The source of the changes is released after a time without any such key.
 */
import type { Timer } from '@torc/base/ports/clock';
import { bytesToMapKey } from '../api/bytes.ts';
import type { CallTimeoutClock } from '../api/call.ts';

/** A loop registers its key again for each value, so the source must outlast short gaps. */
const LINGER_MS = 5000;

export class TrackedKeys {
  readonly #clock: CallTimeoutClock;
  readonly #onIdle: () => void;
  readonly #listeners = new Map<string, Set<() => void>>();
  #idleTimer: Timer | undefined;
  #isClosed = false;

  constructor(clock: CallTimeoutClock, onIdle: () => void) {
    this.#clock = clock;
    this.#onIdle = onIdle;
  }

  /** Returns the function that removes the listener. */
  add(key: Uint8Array, listener: () => void): () => void {
    const name = bytesToMapKey(key);
    const listeners = this.#listeners.get(name) ?? new Set();
    this.#listeners.set(name, listeners.add(listener));
    this.#idleTimer?.cancel();
    return () => {
      if (!listeners.delete(listener) || listeners.size > 0) return;
      this.#listeners.delete(name);
      if (this.#listeners.size === 0 && !this.#isClosed)
        this.#idleTimer = this.#clock.setTimer(LINGER_MS, this.#onIdle, 'background');
    };
  }

  changed(key: Uint8Array): void {
    for (const listener of this.#listeners.get(bytesToMapKey(key)) ?? []) listener();
  }

  /** Reports that any key may have changed. */
  reset(): void {
    for (const listeners of this.#listeners.values()) for (const listener of listeners) listener();
  }

  close(): void {
    this.#isClosed = true;
    this.#idleTimer?.cancel();
    this.#onIdle();
    this.reset();
  }
}
