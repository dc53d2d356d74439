/** How long hints may wait and how much room they may take, and how long tombstones stay for their sake. */

const HOUR_MS = 3_600_000;

export interface HintPolicy {
  /** A node makes no new hints while those that it holds take so much memory. */
  readonly hintBytes: number;
  /** Nor for a partition whose oldest hint has waited so long for a leader. */
  readonly hintAgeMs: number;
  /** The horizon stays so far behind the wall clock of each member. */
  readonly tombstoneGraceMs: number;
}

export const DEFAULT_HINT_POLICY: HintPolicy = {
  hintBytes: 256 * 1024 * 1024,
  hintAgeMs: 24 * HOUR_MS,
  tombstoneGraceMs: HOUR_MS,
};

/** The policy among a server's options, with the defaults. */
export function hintPolicyOf(given: Partial<HintPolicy>): HintPolicy {
  const usual = DEFAULT_HINT_POLICY;
  const { hintBytes = usual.hintBytes, hintAgeMs = usual.hintAgeMs, tombstoneGraceMs = usual.tombstoneGraceMs } = given;
  return { hintBytes, hintAgeMs, tombstoneGraceMs };
}
