/** Validates a consistency level that the application passes in. */
import { isLevel, MAX_REPLICAS, NAMED_LEVELS, type Level } from '@torc/base/consistency-level';
import { TorcError } from './errors.ts';

/** Throws a `TorcError` with code `invalid` for an unknown level. */
export function checkConsistencyLevel(level: Level): Level {
  if (isLevel(level)) return level;
  throw new TorcError(
    'invalid',
    `invalid consistency level ${level}: use ${NAMED_LEVELS.join(', ')}, or a number of replicas from 1 to ${MAX_REPLICAS}`,
  );
}
