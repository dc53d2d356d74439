/** How many homes a call asks for: `docs/concepts/consistency.md` says what each promises. */
import { TorcError } from './errors.ts';

/** The names, as every door knows them. */
export const LEVEL_NAMES = [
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

/** A name, or exactly so many homes. */
export type Level = (typeof LEVEL_NAMES)[number] | number;

const MOST_HOMES = 16;

/** Throws `invalid` for what is no level. */
export function checkLevel(level: Level): Level {
  const isCount = typeof level === 'number' && Number.isInteger(level) && level >= 1 && level <= MOST_HOMES;
  if (isCount || LEVEL_NAMES.some((name) => name === level)) return level;
  throw new TorcError('invalid', `there is no level ${level}: ${LEVEL_NAMES.join(', ')}, or 1 to ${MOST_HOMES} homes`);
}
