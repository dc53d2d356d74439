/** What a node refuses, or a disk fails at, as the errors of the library. What is none of these is a bug and passes. */
import { DamageError, DiskError, Refusal, reasonOf } from '@torc/base/errors';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
import type { Call } from '@torc/client/api/call';
import type { Rejected } from '@torc/node/api/outcome';

const CODES: Readonly<Record<Rejected['code'], TorcErrorCode>> = {
  'key-too-long': 'invalid',
  'value-too-long': 'invalid',
  'too-many-siblings': 'too-many-siblings',
  'disk-full': 'full',
  'memory-full': 'full',
  'bad-name': 'invalid',
  'bad-prefix': 'invalid',
  stopped: 'closed',
  unavailable: 'unavailable',
  'level-impossible': 'level-impossible',
  'timed-out': 'timed-out',
  'no-bucket': 'invalid',
  damaged: 'damaged',
  'bad-cursor': 'invalid',
  'batch-too-large': 'invalid',
};

/** Of an outcome that is none that a caller wanted. */
export function failed(outcome: Rejected): TorcError {
  return new TorcError(CODES[outcome.code], outcome.text);
}

/** Of what a call threw: never returns for a bug. */
export function thrown(error: unknown, call: Call): TorcError {
  if (error instanceof TorcError) return error;
  if (error instanceof Refusal) {
    const isOpen = error.code === 'stopped' && call.isWrite && call.mayHaveBegun;
    const options = { cause: error };
    return isOpen
      ? new UnknownOutcome(call.id, reasonOf(error.message), options)
      : new TorcError(CODES[error.code], error.message, options);
  }
  if (error instanceof DamageError) return new TorcError('damaged', error.message, { cause: error });
  if (error instanceof DiskError) {
    return new TorcError(error.code === 'full' ? 'full' : 'io', error.message, { cause: error });
  }
  throw error;
}
