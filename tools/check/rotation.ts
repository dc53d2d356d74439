/**
 * Divides the deep tier into parts, of which each run of CI takes one. The commit's hash chooses the part, so a
 * repeated run of a commit runs the same tests, and a series of commits runs all of them.
 */

/** A part should add only a few minutes to CI. Raise the count when the deep tier grows. */
export const PART_COUNT = 8;

/** The length of git's shortest abbreviation. Further digits are ignored, so that all forms of a hash agree. */
const HASH_DIGITS = 7;

export class InvalidPart extends Error {
  constructor(text: string) {
    super(`invalid part "${text}": give a number from 1 to ${PART_COUNT}, or the hash of a commit`);
  }
}

/** Returns the part, from 1 to `PART_COUNT`, that a number or a commit's hash names. Throws an `InvalidPart`. */
export function parsePart(text: string): number {
  if (text.length >= HASH_DIGITS && /^[\da-f]+$/.test(text)) {
    return (Number.parseInt(text.slice(0, HASH_DIGITS), 16) % PART_COUNT) + 1;
  }
  if (/^[1-9]\d*$/.test(text) && Number(text) <= PART_COUNT) return Number(text);
  throw new InvalidPart(text);
}

/** Returns the files of a part. They are dealt in turn, because neighbours tend to be similarly slow. */
export function filesOfPart(files: readonly string[], part: number): readonly string[] {
  return files.toSorted().filter((_, index) => index % PART_COUNT === part - 1);
}

/** Consecutive simulation seeds. */
export interface SeedRange {
  readonly first: number;
  readonly count: number;
}

export function seedsOfPart({ first, count }: SeedRange, part: number): SeedRange {
  const start = Math.floor(((part - 1) * count) / PART_COUNT);
  const end = Math.floor((part * count) / PART_COUNT);
  return { first: first + start, count: end - start };
}
