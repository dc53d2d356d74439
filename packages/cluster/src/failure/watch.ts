/**
 * One node's judgement of one member whose heartbeat counter it watches. While the counter stands still, the judgement
 * goes through these steps, and any rise takes it back to the first:
 *
 * - `calm`: the silence is not unusual.
 * - `probe`: it is, but the link may be at fault, so other members are asked to try.
 * - `accuse`: they had no answer either.
 * - `convict`: the member has had time to deny the accusation. Without a second accuser it gets four times as long.
 */

export type Judgement = 'calm' | 'probe' | 'accuse' | 'convict';

const PHI_THRESHOLD = 8;
const PROBE_MS = 500;
const DENIAL_MS = 2500;
const UNCONFIRMED_DENIAL_MS: number = 4 * DENIAL_MS;

const WINDOW = 64;
/** A punctual member would otherwise be suspected for its first delay. */
const MIN_DEVIATION_MS = 100;
/** One long absence must not blunt the detector for the whole window. */
const LONGEST_INTERVAL_MS = 2000;

export class Watch {
  readonly #phi: Phi;
  #probedMs: number | undefined;
  #accusedMs: number | undefined;

  /** All times are `LocalHealth.awakeMs`. */
  constructor(nowMs: number, roundMs: number) {
    this.#phi = new Phi(nowMs, roundMs);
  }

  counterRose(nowMs: number): void {
    this.#phi.arrived(nowMs);
    this.#probedMs = undefined;
    this.#accusedMs = undefined;
  }

  /** To be called once a round. `isConfirmed`: another node accuses the member, too. */
  judge(nowMs: number, stretch: number, isConfirmed: boolean): Judgement {
    if (this.#probedMs === undefined && this.#phi.at(nowMs, stretch) < PHI_THRESHOLD) return 'calm';
    this.#probedMs ??= nowMs;
    if (this.#accusedMs === undefined && nowMs - this.#probedMs < PROBE_MS * stretch) return 'probe';
    this.#accusedMs ??= nowMs;
    const denialMs = isConfirmed ? DENIAL_MS : UNCONFIRMED_DENIAL_MS;
    return nowMs - this.#accusedMs < denialMs * stretch ? 'accuse' : 'convict';
  }
}

/**
 * Phi-accrual suspicion (Hayashibara et al., 2004): how unlikely a silence is, given the recent intervals between
 * heartbeats. At phi 8, one interval in 10^8 would be as long. So a member whose heartbeats come irregularly is
 * suspected later than one that is punctual.
 */
class Phi {
  readonly #intervals: number[];
  #lastMs: number;

  /** `expectedMs` stands for the intervals until there are some. */
  constructor(nowMs: number, expectedMs: number) {
    this.#intervals = [expectedMs];
    this.#lastMs = nowMs;
  }

  arrived(nowMs: number): void {
    if (this.#intervals.push(Math.min(nowMs - this.#lastMs, LONGEST_INTERVAL_MS)) > WINDOW) this.#intervals.shift();
    this.#lastMs = nowMs;
  }

  /** `stretch` divides the silence: see `LocalHealth`. */
  at(nowMs: number, stretch = 1): number {
    const intervals = this.#intervals;
    const mean = intervals.reduce((sum, ms) => sum + ms, 0) / intervals.length;
    const variance = intervals.reduce((sum, ms) => sum + (ms - mean) ** 2, 0) / intervals.length;
    const z = ((nowMs - this.#lastMs) / stretch - mean) / Math.max(Math.sqrt(variance), MIN_DEVIATION_MS);
    // The tail of the normal distribution, by a logistic curve.
    return Math.log10(1 + Math.exp(z * (1.5976 + 0.070566 * z * z)));
  }
}
