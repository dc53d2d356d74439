/** Builds responses. No stored value is ever served with a type that a browser would render or execute. */
import { type ServerResponse, STATUS_CODES } from 'node:http';
import type { HttpError } from './http-error.ts';

export type HeaderFields = Record<string, string>;

/** Forbids browsers to guess a response's type, to give it to a page of another origin, and to cache it. */
export const SECURITY_HEADERS: Readonly<HeaderFields> = {
  'x-content-type-options': 'nosniff',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

export function valueResponseHeaders({ length }: Uint8Array, etag: string): HeaderFields {
  return { 'content-type': 'application/octet-stream', 'content-length': String(length), etag, ...SECURITY_HEADERS };
}

export function emptyResponse(status: 204 | 304, headers?: HeaderFields): Response {
  // The adapter would otherwise add `text/plain`, which a cache copies from a 304 to the value that it has stored.
  const type = 'application/octet-stream';
  return new Response(null, { status, headers: { ...SECURITY_HEADERS, 'content-type': type, ...headers } });
}

export function jsonResponse(json: string, status = 200, headers?: HeaderFields): Response {
  return new Response(json, {
    status,
    headers: { ...SECURITY_HEADERS, 'content-type': 'application/json', ...headers },
  });
}

export function errorResponse(error: HttpError, headers?: HeaderFields): Response {
  return jsonResponse(JSON.stringify(error), error.status, { ...adviceHeadersFor(error), ...headers });
}

/** Sends an error without the framework. */
export function sendError(outgoing: ServerResponse, error: HttpError): void {
  const body = JSON.stringify(error);
  outgoing.writeHead(error.status, errorHeaders(error, body)).end(body);
}

/** Returns a complete HTTP message, for a socket that is closed before it has delivered a valid request. */
export function rawErrorResponse(error: HttpError): string {
  const body = JSON.stringify(error);
  const headers = { ...errorHeaders(error, body), connection: 'close' };
  const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
  return `HTTP/1.1 ${error.status} ${STATUS_CODES[error.status]}\r\n${lines.join('')}\r\n${body}`;
}

function errorHeaders(error: HttpError, body: string): HeaderFields {
  const length = String(Buffer.byteLength(body));
  return {
    ...SECURITY_HEADERS,
    ...adviceHeadersFor(error),
    'content-type': 'application/json',
    'content-length': length,
  };
}

function adviceHeadersFor({ status, code, message }: HttpError): HeaderFields {
  // Basic is accepted but not offered, because browsers would show their own prompt and then keep the password.
  if (status === 401) return { 'www-authenticate': 'Bearer realm="torc"' };
  if (code === 'ENCODING') return { 'accept-encoding': 'identity' };
  if (status !== 503) return {};
  const delayMs = Number(/ retry-after-ms=(\d{1,9})/.exec(message)?.[1] ?? 0);
  return { 'retry-after': String(Math.max(1, Math.ceil(delayMs / 1000))) };
}

/** `x-accel-buffering` keeps nginx from holding events back, and `no-transform` a proxy that compresses. */
export const EVENT_STREAM_HEADERS: Readonly<Record<string, string>> = {
  ...SECURITY_HEADERS,
  'cache-control': 'no-store, no-transform',
  'content-type': 'text/event-stream',
  'x-accel-buffering': 'no',
};
