/** Reads small text files. A client's password may come from a pipe: `--password-file /dev/stdin`. */
import { closeSync, openSync, readFileSync, readSync } from 'node:fs';
import { decodeTextFile } from './decode-text-file.ts';
import { errorCodeOf, fallbackOnSystemError } from './error-code.ts';

/** Maximum size of a password file. Published in `docs/reference/limits.md`. */
const MAX_PASSWORD_BYTES = 4096;

/** A text file could not be used. The message names the file, and never shows its content. */
export class TextFileError extends Error {
  override readonly name = 'TextFileError';
}

/** Reads a file of at most `maxBytes`. Throws a `TextFileError` if the file is larger or cannot be read. */
export function readTextFile(path: string, maxBytes: number): Buffer {
  const bytes = Buffer.allocUnsafeSlow(maxBytes + 1);
  let length = 0;
  let file: number | undefined;
  try {
    file = openSync(path, 'r');
    for (let read = 1; read > 0 && length <= maxBytes; length += read) {
      read = readSync(file, bytes, length, bytes.length - length, null);
    }
  } catch (error) {
    throw new TextFileError(
      `${path}: ${errorCodeOf(error) === 'ENOENT' ? 'there is no such file' : (error as Error).message}`,
    );
  } finally {
    if (file !== undefined) closeSync(file);
  }
  if (length > maxBytes) throw new TextFileError(`${path}: the file is larger than ${maxBytes} bytes`);
  return bytes.subarray(0, length);
}

/** Reads a password from a one-line file. Spaces are part of the password. Throws a `TextFileError`. */
export function readPasswordFile(path: string): string {
  const lines = decodeTextFile(readTextFile(path, MAX_PASSWORD_BYTES))
    .split('\n')
    .filter((line) => line.trim() !== '');
  const [password] = lines;
  if (password === undefined) throw new TextFileError(`${path}: the file is empty; write the password into it`);
  if (lines.length > 1)
    throw new TextFileError(`${path}: the file has ${lines.length} lines; the password must be its only line`);
  if (password.includes('\uFFFD')) throw new TextFileError(`${path}: the file is not valid UTF-8; save it as UTF-8`);
  return password;
}

/** Returns the text of a file, or the empty string if it cannot be read. */
export function readTextOrEmpty(path: string): string {
  return fallbackOnSystemError('', () => readFileSync(path, 'utf8'));
}
