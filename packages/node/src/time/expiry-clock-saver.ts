/**
 * Keeps a value expired that a client has seen expired, even if the node crashes and its clock is then set back. The
 * reply waits until the expiry clock is durable, from which a restart continues. A ring commits a deletion instead.
 */
import type { Engine } from '@torc/storage/engine';
import { STATE_EXPIRY_CLOCK_MS } from '@torc/storage/state-variable-ids';
import type { ExpiryClock } from './expiry-clock.ts';

export class ExpiryClockSaver {
  /** Whether a value was found expired at a time that is not durable, since the last call of `save`. */
  isDue = false;
  readonly #engine: Engine;
  readonly #clock: ExpiryClock;
  #durableMs: number;
  #pending: { readonly wallMs: number; readonly batch: number } | undefined;

  constructor(engine: Engine, clock: ExpiryClock) {
    this.#engine = engine;
    this.#clock = clock;
    this.#durableMs = engine.state(STATE_EXPIRY_CLOCK_MS);
  }

  disable(): void {
    this.#durableMs = Infinity;
  }

  noteExpired(expiresAtMs: number): void {
    if (expiresAtMs > this.#durableMs) this.isDue = true;
  }

  /** Returns the log batch for which the reply must wait. A full disk saves nothing, so that reads keep working. */
  save(): number {
    const engine = this.#engine;
    this.isDue = false;
    if (engine.isFull) return 0;
    const wallMs = this.#clock.runningMs();
    if (this.#pending?.wallMs === wallMs) return this.#pending.batch;
    engine.setStatesLater([[STATE_EXPIRY_CLOCK_MS, wallMs]], (isDurable) => {
      if (isDurable) this.#durableMs = Math.max(this.#durableMs, wallMs);
      if (this.#pending?.wallMs === wallMs) this.#pending = undefined;
    });
    this.#pending = { wallMs, batch: engine.openBatch };
    return engine.openBatch;
  }
}
