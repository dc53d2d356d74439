/** Checks the options that `open` and `cluster` share, for callers that the compiler does not check. */
import { TorcError } from '@torc/client/api/errors';

export function invalidOption(name: string, expected: string): TorcError {
  return new TorcError('invalid', `the option ${name} must be ${expected}`);
}

export function requireValidTimeout(timeoutMs: number | null | undefined): void {
  if (timeoutMs === undefined || timeoutMs === null || (timeoutMs > 0 && timeoutMs <= 2 ** 31)) return;
  throw invalidOption('timeoutMs', 'a number above 0 and at most 2^31');
}

export function requireValidDirectory(directory: unknown): void {
  if (typeof directory === 'string' && directory !== '') return;
  throw new TorcError('invalid', 'the directory must be a path, given as a string that is not empty');
}
