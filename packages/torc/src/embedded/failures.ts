/** Wraps an in-process node's `Refusal` and disk errors in `TorcError`, with the original as the `cause`. */
import { DamageError, DiskError, Refusal, type RefusalCode } from '@torc/base/errors';
import type { PendingCall } from '@torc/client/api/call';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';

const CODES: Readonly<Record<RefusalCode, TorcErrorCode>> = {
  'key-too-long': 'invalid',
  'value-too-long': 'invalid',
  'too-many-siblings': 'too-many-siblings',
  'disk-full': 'full',
  'memory-full': 'full',
  'bad-name': 'invalid',
  'bad-prefix': 'invalid',
  unsupported: 'invalid',
  stopped: 'closed',
};

/** Converts a `Refusal` or a disk error to a `TorcError`. Errors of other types are returned unchanged. */
export function toTorcError(error: unknown, call?: PendingCall): unknown {
  const options = { cause: error };
  if (error instanceof DamageError) return new TorcError('damaged', error.message, options);
  if (error instanceof DiskError) return new TorcError(error.code === 'full' ? 'full' : 'io', error.message, options);
  if (!(error instanceof Refusal)) return error;
  if (error.code === 'stopped' && call?.isWrite === true) return new UnknownOutcome(call.id, error.message, options);
  return new TorcError(CODES[error.code], error.message, options);
}
