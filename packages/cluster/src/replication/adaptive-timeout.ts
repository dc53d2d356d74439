/**
 * How much longer than on a healthy machine this node waits for elections and acknowledgements. With fixed times a busy
 * machine gives up each election before its votes are on disk, and so never gets a leader. Leases never stretch: safety
 * rests on them, and on nothing here.
 */

/** Delays up to this are usual. */
const USUAL_MS = 30;

/** A round has two syncs, and a turn of each event loop. */
const DELAYS_PER_ROUND = 4;
const MOST_EXTRA_MS = 2000;

/** A delay counts for half as much after so long. */
const HALVED_MS = 2000;

export class AdaptiveTimeout {
  #extraMs = 0;
  #tickedMs: number | undefined;

  get extraMs(): number {
    return Math.floor(this.#extraMs);
  }

  /** A tick or a commit took so long. */
  observe(tookMs: number): void {
    this.#extraMs = Math.max(this.#extraMs, Math.min(DELAYS_PER_ROUND * (tookMs - USUAL_MS), MOST_EXTRA_MS));
  }

  /** Answers for how long this node stood still since the last tick. That time is no silence of others. */
  tick(nowMs: number): number {
    const passedMs = nowMs - (this.#tickedMs ?? nowMs);
    this.#tickedMs = nowMs;
    this.#extraMs *= 0.5 ** (passedMs / HALVED_MS);
    this.observe(passedMs);
    return Math.max(passedMs - USUAL_MS, 0);
  }
}
