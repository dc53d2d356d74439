/** Checks the options that `open` and `cluster` share, for callers that the compiler does not check. */
import { TorcError } from '@torc/client/api/errors';

export function invalidOption(name: string, expected: string): TorcError {
  return new TorcError('invalid', `the option ${name} must be ${expected}`);
}

export function requireValidTimeout(timeoutMs: number | null | undefined): void {
  if (timeoutMs === undefined || timeoutMs === null || (timeoutMs > 0 && timeoutMs <= 2 ** 31)) return;
  throw invalidOption('timeoutMs', 'a number above 0 and at most 2^31');
}

const FILE_URL = 'is a file URL: convert it with fileURLToPath() from node:url';
const ADDRESS = "looks like a server's address: to use a Torc server, call connect() from torc/client";

/** Valid paths that are probably meant as something else. */
const MISTAKEN_PATHS: readonly (readonly [pattern: RegExp, problem: string])[] = [
  [/^file:/i, FILE_URL],
  [/^(:memory:$|mem(ory)?:\/\/)/i, 'does not select a store in memory: omit the directory for that'],
  [/^\s*[a-z][a-z\d+.-]+:\/\//i, ADDRESS],
  [/^([^/]*@)?(localhost|\d+(\.\d+){3}|\[[\da-f:]+\]|\w[\w.-]*\.[a-z]+)?:\d+($|[,/])/i, ADDRESS],
  [/^[\w-]+:2?[67]3[78]\d($|[,/])/, ADDRESS],
  [/^~(\/|$)/, 'starts with ~, which only a shell expands: use homedir() from node:os'],
];

/** The messages omit the path, because a URL may contain a password. */
export function requireValidDirectory(path: unknown): void {
  if (Object.prototype.toString.call(path) === '[object URL]') {
    throw new TorcError('invalid', `the directory ${(path as URL).protocol === 'file:' ? FILE_URL : ADDRESS}`);
  }
  if (typeof path !== 'string' || path === '' || path.includes('\0')) {
    throw new TorcError('invalid', 'the directory must be a path, given as a string that is not empty');
  }
  const problem = MISTAKEN_PATHS.find(([pattern]) => pattern.test(path))?.[1];
  if (problem !== undefined)
    throw new TorcError('invalid', `the directory ${problem}. If you mean a directory of that name, start it with ./`);
}
