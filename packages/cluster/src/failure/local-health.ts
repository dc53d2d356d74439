/**
 * Local health, as in Lifeguard (Dadgar et al., 2018): a slow node relaxes its timeouts instead of suspecting its
 * peers. A node that was paused has unread messages, and is likely to be paused again.
 *
 * 1. `awakeMs` is the clock for failure detection. A pause of this node advances it by at most two gossip rounds.
 * 2. `timeoutMultiplier` multiplies the timeouts. It rises with event-loop delay, and decays by 10 % per gossip round.
 */

const MAX_TIMEOUT_MULTIPLIER = 8;
const DECAY = 0.9;

export class LocalHealth {
  readonly #roundMs: number;
  #tickedMs: number;
  #awakeMs = 0;
  #timeoutMultiplier = 1;

  constructor(nowMs: number, roundMs: number) {
    this.#roundMs = roundMs;
    this.#tickedMs = nowMs;
  }

  /** The timeout multiplier, from 1 (no delay) to 8. */
  get timeoutMultiplier(): number {
    return this.#timeoutMultiplier;
  }

  awakeMs(nowMs: number): number {
    return this.#awakeMs + Math.min(nowMs - this.#tickedMs, 2 * this.#roundMs);
  }

  /** Call this once per gossip round. */
  tick(nowMs: number): void {
    const roundsTaken = (nowMs - this.#tickedMs) / this.#roundMs;
    this.#timeoutMultiplier = Math.min(
      Math.max(1, DECAY * this.#timeoutMultiplier, roundsTaken),
      MAX_TIMEOUT_MULTIPLIER,
    );
    this.#awakeMs = this.awakeMs(nowMs);
    this.#tickedMs = nowMs;
  }
}
