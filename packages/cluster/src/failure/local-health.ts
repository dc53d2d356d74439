/**
 * A node doubts itself first (Lifeguard: Dadgar et al., 2018). A node that stood still has not read its messages, and
 * one that stood still lately is likely to do so again.
 *
 * 1. `awakeMs` is the time by which others are judged. A pause of this node adds at most two rounds to it.
 * 2. `stretch` multiplies the timeouts. It rises with the delay of the event loop, and falls by a tenth in each round.
 */

const MAX_STRETCH = 8;
const DECAY = 0.9;

export class LocalHealth {
  readonly #roundMs: number;
  #tickedMs: number;
  #awakeMs = 0;
  #stretch = 1;

  constructor(nowMs: number, roundMs: number) {
    this.#roundMs = roundMs;
    this.#tickedMs = nowMs;
  }

  /** From 1, for a node that is on time, to 8. */
  get stretch(): number {
    return this.#stretch;
  }

  awakeMs(nowMs: number): number {
    return this.#awakeMs + Math.min(nowMs - this.#tickedMs, 2 * this.#roundMs);
  }

  /** To be called once a round. */
  tick(nowMs: number): void {
    const roundsTaken = (nowMs - this.#tickedMs) / this.#roundMs;
    this.#stretch = Math.min(Math.max(1, DECAY * this.#stretch, roundsTaken), MAX_STRETCH);
    this.#awakeMs = this.awakeMs(nowMs);
    this.#tickedMs = nowMs;
  }
}
