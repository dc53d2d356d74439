/**
 * The rates of compaction and scrub while they run: the settings, times the share that the node's scheduler gives.
 * A flush is never paced, and neither is a compaction that somebody waits for.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';

export type PacedJob = 'compaction' | 'scrub';

/** The share of its rate that a job may use now: above 0, and at most 1. */
export type RateShare = (job: PacedJob) => number;

/** How often a running job's rate is set anew. */
const REVIEW_MS = 250;

/** From so many runs on a compaction's least share grows, and from so many on it has no limit. Writers are slowed from 16. */
const FEW_RUNS = 5;
const BEHIND_RUNS = 10;

export interface CompactionNeed {
  readonly runs: number;
  /** The disk is full. */
  readonly wantsRoom: boolean;
  /** A checkpoint, a range drop or a mark of damage waits for the step to end. */
  readonly isAwaited: boolean;
}

/** In bytes a second; 0: no limit. */
export function compactionRate(settingBytes: number, share: number, need: CompactionNeed): number {
  if (need.runs >= BEHIND_RUNS || need.wantsRoom) return 0;
  const leastShare = need.isAwaited ? 1 : (need.runs - FEW_RUNS) / (BEHIND_RUNS - FEW_RUNS);
  return Math.ceil(settingBytes * Math.max(share, leastShare));
}

export class JobRates {
  /** Undefined: the engine stands alone, and jobs keep the rates with which they begin. */
  share: RateShare | undefined;
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs a job. `setRate` is given its share before it begins, and again and again until it ends. */
  async pace<R>(job: PacedJob, setRate: (share: number) => void, run: () => Promise<R>): Promise<R> {
    let timer: Timer | undefined;
    const review = (): void => {
      setRate(this.share?.(job) ?? 1);
      if (this.share !== undefined) timer = this.#clock.setTimer(REVIEW_MS, review);
    };
    review();
    try {
      return await run();
    } finally {
      timer?.cancel();
    }
  }
}
