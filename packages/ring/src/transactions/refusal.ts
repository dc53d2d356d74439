/** Builds the responses that end a command across slots with an error. */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { Refused } from '@torc/cluster/transactions/messages';
import type { RejectionCode } from '../outcome.ts';

export function refused(code: RejectionCode, text: string): Refused {
  return { type: 'refused', code, text };
}

/** Converts an expected failure of a read or write. Returns `undefined` for a bug, which the caller must rethrow. */
export function refusalOf(error: unknown): Refused | undefined {
  if (error instanceof Refusal) return refused(error.code, error.message);
  const isReadFailure = error instanceof DamageError || error instanceof DiskError;
  return isReadFailure ? refused('damaged', `${error.message}; nothing was written`) : undefined;
}
