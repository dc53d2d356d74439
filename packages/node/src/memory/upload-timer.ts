/** Predicts from the rate of an upload whether it will hold its memory for long. */
import type { Clock } from '@torc/base/ports/clock';
import { CLIENT_TIMEOUT_MS } from './stalled-client-evictor.ts';

export class UploadTimer {
  readonly #clock: Clock;
  #beganMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#beganMs = clock.monotonicMs();
  }

  /** Whether the whole upload would take longer than a stalled client may hold memory. */
  isSlow(receivedBytes: number, expectedBytes: number): boolean {
    return (this.#clock.monotonicMs() - this.#beganMs) * expectedBytes > CLIENT_TIMEOUT_MS * receivedBytes;
  }

  /** Wraps the callback that ends a wait for memory, so that the wait does not count against the client. */
  pauseUntil(wake: () => void): () => void {
    const elapsedMs = this.#clock.monotonicMs() - this.#beganMs;
    return () => {
      this.#beganMs = this.#clock.monotonicMs() - elapsedMs;
      wake();
    };
  }
}
