/**
 * Asks the senders of large writes to pause while this leader's memtable flushes are behind
 * (`docs/internals/work-memory.md`). A sender would otherwise know only its own backlog.
 */
import type { Clock } from '@torc/base/ports/clock';

/** The interval between checks of the backlog while a sender is paused. */
const CHECK_MS = 50;

export interface LargeWriteThrottleDeps {
  readonly clock: Clock;
  /** The current minimum time between two large writes. */
  intervalMs(): number;
  /** Tells a peer to forward no large write for this long. 0 ends its pause. */
  pause(peer: number, durationMs: number): void;
}

export class LargeWriteThrottle {
  readonly #deps: LargeWriteThrottleDeps;
  /** The peers that were asked to pause since the backlog began. */
  readonly #paused = new Set<number>();

  constructor(deps: LargeWriteThrottleDeps) {
    this.#deps = deps;
  }

  /** Call when a peer's large write has arrived. */
  onLargeWrite(peer: number): void {
    const intervalMs = Math.ceil(this.#deps.intervalMs());
    if (intervalMs === 0) return;
    if (this.#paused.size === 0) this.#deps.clock.setTimer(CHECK_MS, this.#check);
    this.#paused.add(peer);
    this.#deps.pause(peer, intervalMs);
  }

  readonly #check = (): void => {
    if (this.#deps.intervalMs() > 0) return void this.#deps.clock.setTimer(CHECK_MS, this.#check);
    for (const peer of this.#paused) this.#deps.pause(peer, 0);
    this.#paused.clear();
  };
}
