/**
 * Settings for hints: writes that a node stores while their partition has no leader. They limit the age and the memory
 * of hints, and set how long tombstones are kept in case a hint is delivered late.
 */

const HOUR_MS = 3_600_000;

export interface HintPolicy {
  /** Memory limit for the hinted writes that a node holds. At the limit, the node creates no new hints. */
  readonly hintBytes: number;
  /** A node creates no new hints for a partition whose oldest hint has waited this long. */
  readonly hintAgeMs: number;
  /** Minimum age of a tombstone, by every member's wall clock, before it may be purged. */
  readonly tombstoneGraceMs: number;
}

export const DEFAULT_HINT_POLICY: HintPolicy = {
  hintBytes: 256 * 1024 * 1024,
  hintAgeMs: 24 * HOUR_MS,
  tombstoneGraceMs: HOUR_MS,
};

export function hintPolicyOf(given: Partial<HintPolicy>): HintPolicy {
  const usual = DEFAULT_HINT_POLICY;
  const { hintBytes = usual.hintBytes, hintAgeMs = usual.hintAgeMs, tombstoneGraceMs = usual.tombstoneGraceMs } = given;
  return { hintBytes, hintAgeMs, tombstoneGraceMs };
}
