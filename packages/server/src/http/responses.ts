/** Builds responses. No stored value is ever served with a type that a browser would render or execute. */
import { STATUS_CODES } from 'node:http';
import type { HttpError } from './http-error.ts';

export type HeaderFields = Record<string, string>;

/** Forbids browsers to guess a response's type, to give it to a page of another origin, and to cache it. */
export const SAFE_HEADERS: Readonly<HeaderFields> = {
  'x-content-type-options': 'nosniff',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

export function valueResponse(value: Uint8Array, etag: string): Response {
  const length = String(value.length);
  const headers = { ...SAFE_HEADERS, 'content-type': 'application/octet-stream', 'content-length': length, etag };
  return new Response(value, { headers });
}

export function emptyResponse(status: 204 | 304, headers?: HeaderFields): Response {
  // The adapter would otherwise add `text/plain`, which a cache copies from a 304 to the value that it has stored.
  const type = 'application/octet-stream';
  return new Response(null, { status, headers: { ...SAFE_HEADERS, 'content-type': type, ...headers } });
}

export function jsonResponse(json: string, status = 200, headers?: HeaderFields): Response {
  return new Response(json, { status, headers: { ...SAFE_HEADERS, 'content-type': 'application/json', ...headers } });
}

export function errorResponse(error: HttpError, headers?: HeaderFields): Response {
  return jsonResponse(JSON.stringify(error), error.status, { ...adviceFor(error), ...headers });
}

/** Returns a complete HTTP message, for a socket that is closed before it has delivered a valid request. */
export function errorMessage(error: HttpError): string {
  const body = JSON.stringify(error);
  const headers = {
    ...SAFE_HEADERS,
    ...adviceFor(error),
    'content-type': 'application/json',
    'content-length': Buffer.byteLength(body),
    connection: 'close',
  };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}\r\n${lines.join('')}\r\n${body}`;
}

function adviceFor({ status, message }: HttpError): HeaderFields {
  // Basic is accepted but not offered, because browsers would show their own prompt and then keep the password.
  if (status === 401) return { 'www-authenticate': 'Bearer realm="torc"' };
  if (status !== 503) return {};
  const delayMs = Number(/ retry-after-ms=(\d{1,9})/.exec(message)?.[1] ?? 0);
  return { 'retry-after': String(Math.max(1, Math.ceil(delayMs / 1000))) };
}
