/**
 * Detects the failure of one member by monitoring its heartbeat counter. While the counter does not increase, the
 * verdict on the member advances through the states below. Any increase resets the verdict to `calm`.
 *
 * - `calm`: the time since the last heartbeat is within the normal range.
 * - `probe`: that time is unusually long. The network link may be at fault, so other members are asked to probe the
 *   member.
 * - `accuse`: those indirect probes failed too, so the member is marked as suspect.
 * - `convict`: the member did not refute the suspicion in time, and is marked as down. The time allowed for refuting is
 *   four times as long if no second node suspects the member.
 */

export type HeartbeatVerdict = 'calm' | 'probe' | 'accuse' | 'convict';

const PHI_THRESHOLD = 8;
const PROBE_MS = 500;
const REFUTATION_MS = 2500;
const UNCONFIRMED_REFUTATION_MS: number = 4 * REFUTATION_MS;

const WINDOW = 64;
/**
 * Minimum standard deviation of the heartbeat intervals. Without it, a member with very regular heartbeats would be
 * suspected at its first small delay.
 */
const MIN_DEVIATION_MS = 100;
/**
 * Upper limit on a recorded heartbeat interval, so that one long outage does not make the detector insensitive for as
 * long as that sample is kept.
 */
const LONGEST_INTERVAL_MS = 2000;

export class HeartbeatMonitor {
  readonly #phi: Phi;
  #probedMs: number | undefined;
  #suspectedMs: number | undefined;

  /** All times are read from `LocalHealth.awakeMs`, a clock that excludes long pauses of this process. */
  constructor(nowMs: number, roundMs: number) {
    this.#phi = new Phi(nowMs, roundMs);
  }

  onHeartbeat(nowMs: number): void {
    this.#phi.arrived(nowMs);
    this.#probedMs = undefined;
    this.#suspectedMs = undefined;
  }

  /** Call this once per gossip round. `isConfirmed` means that another node also suspects the member. */
  evaluate(nowMs: number, timeoutMultiplier: number, isConfirmed: boolean): HeartbeatVerdict {
    if (this.#probedMs === undefined && this.#phi.at(nowMs, timeoutMultiplier) < PHI_THRESHOLD) return 'calm';
    this.#probedMs ??= nowMs;
    if (this.#suspectedMs === undefined && nowMs - this.#probedMs < PROBE_MS * timeoutMultiplier) return 'probe';
    this.#suspectedMs ??= nowMs;
    const denialMs = isConfirmed ? REFUTATION_MS : UNCONFIRMED_REFUTATION_MS;
    return nowMs - this.#suspectedMs < denialMs * timeoutMultiplier ? 'accuse' : 'convict';
  }
}

/**
 * The phi accrual failure detector (Hayashibara et al., 2004). Phi measures how improbable the current delay is, given
 * the recent intervals between heartbeats: at phi 8, one interval in 10^8 would be as long. A member with irregular
 * heartbeats is therefore suspected later than one with regular heartbeats.
 */
class Phi {
  readonly #intervals: number[];
  #lastMs: number;

  /**
   * `expectedMs` is the expected interval between heartbeats. It serves as the first sample, before any interval has
   * been measured.
   */
  constructor(nowMs: number, expectedMs: number) {
    this.#intervals = [expectedMs];
    this.#lastMs = nowMs;
  }

  arrived(nowMs: number): void {
    if (this.#intervals.push(Math.min(nowMs - this.#lastMs, LONGEST_INTERVAL_MS)) > WINDOW) this.#intervals.shift();
    this.#lastMs = nowMs;
  }

  /**
   * Returns the suspicion level, phi. The time since the last heartbeat is divided by `timeoutMultiplier`, a factor
   * that exceeds 1 when this node is itself running slowly.
   */
  at(nowMs: number, timeoutMultiplier = 1): number {
    const intervals = this.#intervals;
    const mean = intervals.reduce((sum, ms) => sum + ms, 0) / intervals.length;
    const variance = intervals.reduce((sum, ms) => sum + (ms - mean) ** 2, 0) / intervals.length;
    const z = ((nowMs - this.#lastMs) / timeoutMultiplier - mean) / Math.max(Math.sqrt(variance), MIN_DEVIATION_MS);
    // A logistic approximation of the tail of the normal distribution.
    return Math.log10(1 + Math.exp(z * (1.5976 + 0.070566 * z * z)));
  }
}
