/**
 * Consistency levels: how many replicas must acknowledge a write or respond to a read (`docs/using/consistency.md`).
 * A level is a name from a fixed set, or a replica count, as in a client's `r=` and `w=`.
 *
 * `session` is not a level but an option on a read: the client sends the version that it has seen, and the reply must
 * be at least that new. The level still determines how many replicas respond.
 */

/** A name's index is its code in peer messages, so add new names at the end and never reorder them. */
const ENCODED_LEVELS = [
  'one',
  'two',
  'three',
  'quorum',
  'strict',
  'all',
  'local_one',
  'local_quorum',
  'each_quorum',
] as const;

export const NAMED_LEVELS: readonly [...typeof ENCODED_LEVELS, 'sloppy'] = [...ENCODED_LEVELS, 'sloppy'];

export type NamedLevel = (typeof NAMED_LEVELS)[number];

/** A named level, or an exact number of replicas. */
export type Level = NamedLevel | number;

export const MAX_REPLICAS = 16;

/** The text is not a valid consistency level. The message lists the valid ones. */
export class LevelError extends Error {
  override readonly name = 'LevelError';
}

const SESSION = 'session';
/** In an encoded level, this bit marks a replica count. Without it, the byte is an index into `ENCODED_LEVELS`. */
const NUMERIC = 0x80;

/** Parses a level such as `quorum`, `LOCAL_ONE` or `2`. Throws a `LevelError` if it is invalid. */
export function parseLevel(text: string): Level {
  const word = text.toLowerCase();
  const named = NAMED_LEVELS.find((name) => name === word);
  if (named !== undefined) return named;
  if (word === SESSION) {
    throw new LevelError(
      '"session" is valid only for reads: use it as the read level, or append it to another read level, as in "one+session"',
    );
  }
  const count = /^\d{1,3}$/.test(word) ? Number(word) : 0;
  if (count >= 1 && count <= MAX_REPLICAS) return count;
  throw new LevelError(
    `unknown consistency level "${text}": use ${NAMED_LEVELS.join(', ')}, or a number from 1 to ${MAX_REPLICAS}`,
  );
}

/** The inverse of `parseLevel`. */
export function levelText(level: Level): string {
  return String(level);
}

/** The fewest replicas with which a partition can meet the level. */
export function minReplicasFor(level: Level): number {
  if (typeof level === 'number') return level;
  return level === 'three' ? 3 : level === 'two' ? 2 : 1;
}

/** Whether reads and blind writes at this level may be served without a leader, in a ring of some shape. */
export function mayRunWithoutLeader(level: Level): boolean {
  return level === 'sloppy' || level === 'one' || level === 1 || level === 'local_one' || level === 'local_quorum';
}

/** `sloppy` differs from `quorum` only in what the coordinator does if it cannot reach the leader. */
export function levelAtLeader(level: Level): Exclude<Level, 'sloppy'> {
  return level === 'sloppy' ? 'quorum' : level;
}

/**
 * Returns a level with the guarantees of all `levels`: one of them if possible, otherwise `strict` or `all`. For
 * example, `three` needs more replicas than `strict`, but only `strict` confirms the leader, so they give `all`.
 */
export function strongestLevel(levels: readonly Level[]): Level {
  return [...levels, 'strict' as const].find((one) => levels.every((other) => includes(one, other))) ?? 'all';
}

/** Whether `level` guarantees at least as much as `other`, with any number of replicas. */
function includes(level: Level, other: Level): boolean {
  if (level === other || level === 'all' || other === 'one' || other === 1) return true;
  if (other === 'local_one') return level !== 'one' && level !== 1;
  if (other === 'quorum' || mayRunWithoutLeader(other)) return !mayRunWithoutLeader(level);
  if (minReplicasFor(other) === 2) return level !== 'quorum' && !mayRunWithoutLeader(level);
  return minReplicasFor(other) > 2 && minReplicasFor(level) >= minReplicasFor(other);
}

/** Encodes the level that a leader must apply as one byte, for peer messages. */
export function encodeLevel(level: Level): number {
  const applied = levelAtLeader(level);
  return typeof applied === 'number' ? NUMERIC | applied : ENCODED_LEVELS.indexOf(applied);
}

/** Reads the result of `encodeLevel`. Returns `undefined` for an invalid byte. */
export function decodeLevel(byte: number): Level | undefined {
  if (byte < NUMERIC) return ENCODED_LEVELS[byte];
  const count = byte - NUMERIC;
  return count >= 1 && count <= MAX_REPLICAS ? count : undefined;
}

/** Validates a level from external input, which may be any number. */
export function isLevel(level: Level): boolean {
  if (typeof level !== 'number') return NAMED_LEVELS.includes(level);
  return Number.isInteger(level) && level >= 1 && level <= MAX_REPLICAS;
}
