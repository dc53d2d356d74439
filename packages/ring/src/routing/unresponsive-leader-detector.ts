/**
 * Detects an unresponsive leader, from the point of view of a node that is waiting for it.
 *
 * 1. Time in which this node itself was stalled does not count towards the timeout. Each timer tick counts as at most
 *    `LATE_MS`, however late it fires.
 * 2. Any message from the leader restarts the timeout, however long a command takes. A leader that is alive but has
 *    lost its majority steps down on its own.
 * 3. The timeout grows after slow replies, so that a busy machine does not keep changing leaders.
 */

/** Minimum time without a message from a leader before that leader is suspected to have failed. */
const MIN_MS = 250;

const MAX_MS = 2000;

/**
 * The most that one timer tick adds to the `awakeMs` clock. Any further time between two ticks counts as a stall of
 * this node, and is ignored.
 */
const LATE_MS = 25;

/** The recorded slowest reply time, from which the timeout is derived, decays with this half-life. */
const HALVED_MS = 10_000;

export class UnresponsiveLeaderDetector {
  readonly #lastMessageMs = new Map<number, number>();
  #tickedMs: number | undefined;
  #slowestMs = 0;
  #awakeMs = 0;

  /** A clock that excludes this node's own stalls. `isSilent` and `answered` expect times on this clock. */
  get awakeMs(): number {
    return this.#awakeMs;
  }

  get limitMs(): number {
    return Math.min(Math.max(2 * this.#slowestMs, MIN_MS), MAX_MS);
  }

  /** The part of `limitMs` that is due to slow replies. */
  get extraMs(): number {
    return this.limitMs - MIN_MS;
  }

  tick(nowMs: number): void {
    const passedMs = nowMs - (this.#tickedMs ?? nowMs);
    this.#tickedMs = nowMs;
    this.#awakeMs += Math.min(passedMs, LATE_MS);
    this.#slowestMs *= 0.5 ** (passedMs / HALVED_MS);
  }

  onMessage(node: number): void {
    this.#lastMessageMs.set(node, this.#awakeMs);
  }

  /**
   * Records that a reply has arrived for a command that was sent at `sinceMs`. The slowest recent reply time determines
   * the timeout.
   */
  answered(sinceMs: number): void {
    this.#slowestMs = Math.max(this.#slowestMs, this.#awakeMs - sinceMs);
  }

  /** Whether the minimum leader timeout has passed since `sinceMs`. */
  exceedsMinimum(sinceMs: number): boolean {
    return this.#awakeMs - sinceMs >= MIN_MS;
  }

  /**
   * Whether a command that has waited since `sinceMs` has timed out. `node` is undefined if it is waiting for any
   * leader.
   */
  isSilent(node: number | undefined, sinceMs: number): boolean {
    const heardMs = node === undefined ? 0 : (this.#lastMessageMs.get(node) ?? 0);
    return this.#awakeMs - Math.max(sinceMs, heardMs) >= this.limitMs;
  }
}
