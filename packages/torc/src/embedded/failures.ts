/** Wraps an in-process node's `Refusal` and disk errors in `TorcError`, with the original as the `cause`. */
import { resolve } from 'node:path';
import { diskLimitOf } from '@torc/base/disk-limits';
import { DamageError, DiskError, Refusal, type RefusalCode, UnknownFormatError } from '@torc/base/errors';
import type { PendingCall } from '@torc/client/api/call';
import { TorcError, UnknownOutcome, type TorcErrorCode } from '@torc/client/api/errors';
import { MembershipError } from '@torc/ring/membership/enrol';
import { errorCodeOf } from '@torc/server/process/error-code';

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

/** The meanings of the system errors that a wrong choice of directory causes. */
const EXPLANATIONS: Readonly<Record<string, string>> = {
  ENOTDIR: 'the path names a file, or leads through one',
  EACCES: 'this user may not write there',
  EROFS: 'the file system is read-only',
  ENOSPC: 'the disk is full',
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

/**
 * Converts the error with which a node failed to start. A node names its files relative to its directory, so the
 * message gains the directory. `remedyForDamage` says how to start despite damaged data.
 */
export function toStartError(error: unknown, directory: string, remedyForDamage: string): unknown {
  const failed = (code: TorcErrorCode, text: string): TorcError =>
    new TorcError(code, `cannot open ${directory}: ${text}`, { cause: error });
  if (error instanceof MembershipError) return failed('invalid', error.message);
  if (error instanceof UnknownFormatError) return failed('damaged', error.message);
  if (error instanceof DamageError) return failed('damaged', `${error.message}. ${remedyForDamage}`);
  if (error instanceof Refusal) return failed('full', error.message);
  if (!(error instanceof DiskError) || error.code === 'busy') return toTorcError(error);
  const isDirectory = error.path === '' || resolve(error.path) === resolve(directory);
  const problem = isDirectory ? error.detail : error.message;
  const explanation = diskLimitOf(error) === undefined ? EXPLANATIONS[errorCodeOf(error.cause)] : undefined;
  return failed(error.code === 'full' ? 'full' : 'io', explanation ? `${explanation}: ${problem}` : problem);
}

/** Reports a failed dynamic import. Its file is named after its content, so it never loads another release. */
export function throwLoadError(cause: unknown): never {
  const remedy = 'If it was upgraded or removed while this program ran, restart the program';
  throw new TorcError('io', `cannot load a part of the package torc: ${String(cause)}. ${remedy}`, { cause });
}
