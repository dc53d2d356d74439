/**
 * Answers the most frequent request, the GET of a key, without the framework. Its URL, Request, Context and Response
 * objects would add half to the cost of that request. All checks are shared with the route.
 */
import type { IncomingMessage } from 'node:http';
import { hasBody } from '../body-headers.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { valueResponseHeaders } from '../responses.ts';
import { readKey } from './key-routes.ts';
import { entityTagOf } from './preconditions.ts';

/** Leaves a key that begins with a dot or a percent sign to the framework, which rejects encoded dot segments. */
const KEY_URL = /^\/v1\/keys\/[^/?\\.%][^/?\\]*(\?|$)/;

/** A value up to this size is sent as text, which Node.js joins with the headers into a single write. */
const JOINED_BYTES = 4096;

export function isFastPathGet({ method, url = '', headers }: IncomingMessage): boolean {
  const isConditional = headers['if-match'] !== undefined || headers['if-none-match'] !== undefined;
  return method === 'GET' && !isConditional && !hasBody(headers) && KEY_URL.test(url);
}

/** Rejects with an `HttpError`, before anything is written. */
export async function serveFastPathGet(exchange: HttpExchange): Promise<void> {
  const value = await readKey(exchange);
  const { outgoing } = exchange;
  outgoing.writeHead(200, valueResponseHeaders(value, entityTagOf(value)));
  if (value.length > JOINED_BYTES) outgoing.end(value);
  else outgoing.end(Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1'), 'latin1');
}
