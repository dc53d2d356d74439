/** Parses the `Authorization` header: `Basic` (RFC 7617), or `Bearer` with a password or `user:password`. */
import { DEFAULT_USER } from '@torc/commands/acl/user';
import { HttpError } from './http-error.ts';

export interface Credentials {
  /** One character per byte, as the names of all users. */
  readonly user: string;
  readonly password: Uint8Array;
}

const AUTHORIZATION = /^(basic|bearer)(?: +(.*))?$/i;

export function credentialsOf(header: string): Credentials {
  const [, scheme, token = ''] = AUTHORIZATION.exec(header) ?? [];
  if (scheme === undefined) throw new HttpError('NOAUTH', 'the Authorization header must begin with Basic or Bearer');
  const bytes = Buffer.from(token, scheme.toLowerCase() === 'basic' ? 'base64' : 'latin1');
  const colon = bytes.indexOf(':');
  return { user: colon > 0 ? bytes.toString('latin1', 0, colon) : DEFAULT_USER, password: bytes.subarray(colon + 1) };
}
