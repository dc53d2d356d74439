/**
 * Stamps and dots.
 *
 * A stamp is a hybrid logical clock value (Kulkarni et al. 2014) in one safe integer: 41 bits of milliseconds since
 * 2024-01-01T00:00Z, then a 12-bit logical counter. A dot is an (actor, stamp) pair that uniquely identifies one write.
 */
export interface Dot {
  /** The writing node's u32 id, assigned when the node joins and never reused. */
  readonly actor: number;
  readonly stamp: number;
}

/** 2024-01-01T00:00:00Z in ms since 1970. */
export const STAMP_EPOCH_MS = 1704067200000;

export const HYBRID_CLOCK_STAMPS_PER_MS = 4096;

export const MAX_STAMP: number = Number.MAX_SAFE_INTEGER;

/**
 * Returns the lowest hybrid logical clock timestamp in a wall-clock millisecond. Times before 2024 or after 2093 are
 * clamped.
 */
export function stampFromWallMs(wallMs: number): number {
  const ms = Math.floor(wallMs) - STAMP_EPOCH_MS;
  return Math.min(Math.max(ms, 0) * HYBRID_CLOCK_STAMPS_PER_MS, MAX_STAMP);
}

/** Returns the wall-clock part of a hybrid logical clock timestamp, in ms since 1970. */
export function wallMsFromStamp(stamp: number): number {
  return Math.floor(stamp / HYBRID_CLOCK_STAMPS_PER_MS) + STAMP_EPOCH_MS;
}

/**
 * The lowest writer (actor) id reserved for hinted writes. Nodes' own ids are assigned sequentially from 1 and never
 * reach it.
 */
const FIRST_HINT_ACTOR: number = 2 ** 30;

/**
 * Returns the id under which a node's hinted writes are recorded in version vectors. It differs from the node's own id,
 * `actor`.
 */
export function actorIdForHintedHandoffWrites(actor: number): number {
  return FIRST_HINT_ACTOR + actor;
}

export function nodeOfDot({ actor }: Dot): number {
  return actor % FIRST_HINT_ACTOR;
}
