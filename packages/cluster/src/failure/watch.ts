/**
 * One node's judgement of one member whose heartbeat counter it watches. While the counter stands still, the judgement
 * goes through these steps, and any rise takes it back to the first:
 *
 * - `calm`: the silence is not unusual.
 * - `probe`: it is, but the link may be at fault, so other members are asked to try.
 * - `accuse`: they had no answer either.
 * - `convict`: the member has had time to deny the accusation. Without a second accuser it gets four times as long.
 */
import { Phi } from './phi.ts';

export type Judgement = 'calm' | 'probe' | 'accuse' | 'convict';

const PHI_THRESHOLD = 8;
const PROBE_MS = 500;
const DENIAL_MS = 2500;
const UNCONFIRMED_DENIAL_MS: number = 4 * DENIAL_MS;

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
