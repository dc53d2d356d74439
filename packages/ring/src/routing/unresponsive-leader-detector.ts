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
export const MIN_SILENCE_MS = 250;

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

  /** A clock that excludes this node's own stalls. */
  get awakeMs(): number {
    return this.#awakeMs;
  }

  get limitMs(): number {
    return Math.min(Math.max(2 * this.#slowestMs, MIN_SILENCE_MS), MAX_MS);
  }

  /** The part of `limitMs` that is due to slow replies. */
  get extraMs(): number {
    return this.limitMs - MIN_SILENCE_MS;
  }

  /** Returns the time since the last tick, without this node's own stalls. */
  tick(nowMs: number): number {
    const passedMs = nowMs - (this.#tickedMs ?? nowMs);
    const awakeMs = Math.min(passedMs, LATE_MS);
    this.#tickedMs = nowMs;
    this.#awakeMs += awakeMs;
    this.#slowestMs *= 0.5 ** (passedMs / HALVED_MS);
    return awakeMs;
  }

  onMessage(node: number): void {
    this.#lastMessageMs.set(node, this.#awakeMs);
  }

  /** Records the time that a reply has taken. The slowest recent one determines the timeout. */
  answered(waitedMs: number): void {
    this.#slowestMs = Math.max(this.#slowestMs, waitedMs);
  }

  /** Whether a command that has waited for this long has timed out. `node` is undefined if it waits for any leader. */
  isSilent(node: number | undefined, waitedMs: number): boolean {
    const heardMs = node === undefined ? 0 : (this.#lastMessageMs.get(node) ?? 0);
    return Math.min(waitedMs, this.#awakeMs - heardMs) >= this.limitMs;
  }
}
