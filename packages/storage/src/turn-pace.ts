/**
 * Decides where work on the disk is done: in the turn while it is fast there, on the pool when it is not. Only what is done in the
 * turn is measured, since the pool adds waits of its own that say nothing of the disk; while it is slow, one in so many is tried there
 * again, and more often from one that is fast to the next. After a row of them what was slow is forgotten: the spell is over.
 *
 * The 90th percentile tells how fast the disk is. The 99th does not on a machine that is busy, where one in a hundred is interrupted
 * for some milliseconds however fast the others are; the pool is slower still there. So it counts only from a time on that holds the
 * event loop up.
 */
import { RecentP99 } from './recent-p99.ts';

const WINDOW = 256;
const JUDGE_EVERY = 32;
const TRY_EVERY = 64;
/** After so many fast ones the next are tried twice as often, until all are. */
const FAST_A_STEP = 4;
const STEPS = Math.log2(TRY_EVERY);
/** A disk that is slow once in a hundred times has to be let off sometimes, one that is slow more often seldom. */
const FAST_IN_A_ROW = 128;

/** Fast is what has these percentiles below so many ms. */
export interface FastMs {
  readonly p90: number;
  readonly p99: number;
}

export class TurnPace {
  readonly #recent = new RecentP99({ window: WINDOW, judgeEvery: JUDGE_EVERY });
  readonly #fast: FastMs;
  /** Since the last try; and how many were fast, one after the other. */
  #passed = 0;
  #fastInARow = 0;
  #isFast = true;

  constructor(fast: FastMs) {
    this.#fast = fast;
  }

  get p99Ms(): number {
    return this.#recent.ms;
  }

  /** Where the next one goes: to be asked once for each. */
  get inTurn(): boolean {
    if (this.#isFast) return true;
    this.#passed += 1;
    const steps = Math.min(Math.floor(this.#fastInARow / FAST_A_STEP), STEPS);
    if (this.#passed < TRY_EVERY >> steps) return false;
    this.#passed = 0;
    return true;
  }

  /** One that was done in the turn took so long. */
  observe(durationMs: number): void {
    if (this.#recent.observe(durationMs)) {
      this.#isFast = this.#recent.isBelow(0.9, this.#fast.p90) && this.#recent.isBelow(0.99, this.#fast.p99);
    }
    if (this.#isFast) return;
    this.#fastInARow = durationMs < this.#fast.p90 ? this.#fastInARow + 1 : 0;
    if (this.#fastInARow < FAST_IN_A_ROW) return;
    this.#fastInARow = 0;
    this.#isFast = true;
    this.#recent.forget();
  }
}
