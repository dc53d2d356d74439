/** Tracks forwarded commands that timed out while waiting at the leader, until their senders retry them. */
import type { Clock, Timer } from '@torc/base/ports/clock';

/** Retention time of a timed-out command. A retry within this time can reuse its result. */
const KEEP_MS = 2000;

/** Maximum wait for a retry, which never arrives if its sender has failed or given up. */
const RETRY_TIMEOUT_MS = 500;

/** Time for a retry to read its keys from disk, and for the rest of its pipeline to follow. */
const RETRY_GRACE_MS = 150;

interface LateCommand {
  readonly body: Uint8Array;
  readonly resolve: () => void;
  readonly expiry: Timer;
}

export class LateCommands {
  readonly #clock: Clock;
  readonly #byRequestId = new Map<string, LateCommand>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#byRequestId.size;
  }

  /**
   * Keeps a command's body, because the result of this attempt is looked up by the array's identity. Resolves
   * shortly after the retry has arrived, or after a timeout.
   */
  add(id: string, body: Uint8Array): Promise<void> {
    return new Promise((resolve) => {
      const expiry = this.#clock.setTimer(KEEP_MS, () => this.#byRequestId.delete(id));
      this.#byRequestId.set(id, { body, resolve, expiry });
      this.#clock.setTimer(RETRY_TIMEOUT_MS, resolve);
    });
  }

  /** Call when a retry arrives. Returns the body of its late attempt, if there was one. */
  take(id: string): Uint8Array | undefined {
    const command = this.#byRequestId.get(id);
    if (command === undefined) return undefined;
    this.#byRequestId.delete(id);
    command.expiry.cancel();
    this.#clock.setTimer(RETRY_GRACE_MS, command.resolve);
    return command.body;
  }
}
