/**
 * Ends a connection whose client has sent as many commands as may wait and still takes no reply: it would wait for ever. A client that
 * takes some, however slowly, is left alone.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

/** So long may such a client take nothing. */
const STALL_MS = 30_000;

interface StallHost<C> {
  readonly clock: Clock;
  /** It took nothing, and the connection ends. */
  stalled(connection: C): void;
}

export class StallWatch<C extends { readonly unsentBytes: number }> {
  readonly #host: StallHost<C>;
  readonly #connection: C;
  #timer: Timer | undefined;

  constructor(host: StallHost<C>, connection: C) {
    this.#host = host;
    this.#connection = connection;
  }

  begin(): void {
    if (this.#timer !== undefined) return;
    const before = this.#connection.unsentBytes;
    this.#timer = this.#host.clock.setTimer(STALL_MS, () => {
      this.#timer = undefined;
      if (this.#connection.unsentBytes < before) this.begin();
      else this.#host.stalled(this.#connection);
    });
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
