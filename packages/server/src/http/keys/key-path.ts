/**
 * Converts between keys and their paths. A key is one percent-encoded path segment. URLs cannot express the segments
 * `.` and `..` or an empty one, so a key may also be given in base64url. The empty key is then `=`.
 */
import { HttpError } from '../http-error.ts';
import { percentDecoded } from '../parameters.ts';

export const KEYS_PATH = '/v1/keys';

/** `path` is below `KEYS_PATH`. Throws an `HttpError`. */
export function keyOfPath(path: string, encoding: 'base64url' | undefined): Uint8Array {
  const start = KEYS_PATH.length + 1;
  const end = path.indexOf('/', start);
  const text = percentDecoded(end < 0 ? path.slice(start) : path.slice(start, end));
  if (encoding === undefined) return Buffer.from(text, 'latin1');
  const key = Buffer.from(text, 'base64url');
  // Node.js skips invalid characters, which would silently address another key.
  if (key.toString('base64url') === text.replace(/={1,2}$/, '')) return key;
  throw new HttpError('MISMATCH', 'the key is not valid base64url: correct it, or remove the parameter encoding');
}

/** Returns the path and query that address a key. */
export function pathOfKey(key: Buffer, db: number): string {
  const text = key.toString('latin1');
  const isExpressible = !/^\.{0,2}$/.test(text);
  const segment = isExpressible ? text.replaceAll(/[^\w.~:@-]/g, percentEncoded) : key.toString('base64url') || '=';
  const query = [...(db === 0 ? [] : [`db=${db}`]), ...(isExpressible ? [] : ['encoding=base64url'])];
  return `${KEYS_PATH}/${segment}${query.length === 0 ? '' : `?${query.join('&')}`}`;
}

function percentEncoded(character: string): string {
  return `%${character.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}
