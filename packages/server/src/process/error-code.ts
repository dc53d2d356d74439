/** Recognizes the errors of system calls and of Node's own modules. */
import { isError } from '@torc/base/errors';

/** The code of a system error, such as `ENOENT`, or an empty string for any other error. */
export function errorCodeOf(error: unknown): string {
  return isError(error) && 'code' in error ? String(error.code) : '';
}

/** Returns the result of `call`, or `fallback` if it throws a system error. */
export function fallbackOnSystemError<T>(fallback: T, call: () => T): T {
  try {
    return call();
  } catch (error: unknown) {
    if (errorCodeOf(error) === '') throw error;
    return fallback;
  }
}

/** Like `fallbackOnSystemError`, but only for errors with one of the given codes. */
export function fallbackOnCodes<T>(codes: readonly string[], fallback: T, call: () => T): T {
  try {
    return call();
  } catch (error: unknown) {
    if (!codes.includes(errorCodeOf(error))) throw error;
    return fallback;
  }
}
