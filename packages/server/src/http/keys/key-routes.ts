/** The resource `/v1/keys/{key}`: a string value as raw bytes, and its siblings. */
import { z } from '@hono/zod-openapi';
import type { HttpApp } from '../context.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { HttpError } from '../http-error.ts';
import { DB_PARAMETER, CONSISTENCY_LEVEL_PARAMETER, numericParameter, parseQuery } from '../parameters.ts';
import { emptyResponse, jsonResponse, valueResponseHeaders } from '../responses.ts';
import { addRoute, type Route } from '../route.ts';
import { keyOfPath, KEYS_PATH } from './key-path.ts';
import {
  deleteConditionArgs,
  entityTagOf,
  isNotModified,
  preconditionFailed,
  setConditionArgs,
} from './preconditions.ts';

const PATH = `${KEYS_PATH}/{key}`;

/** Shared, because misses are frequent and capturing a stack trace is slow. */
const NO_SUCH_KEY = new HttpError('NOTFOUND', 'no such key');

const params = z.object({
  key: z.string().min(1).meta({ description: 'The key, percent-encoded. A slash is `%2F`.', example: 'greeting' }),
});

const KEY_QUERY = z.strictObject({
  db: DB_PARAMETER.optional(),
  level: CONSISTENCY_LEVEL_PARAMETER.optional(),
  encoding: z
    .enum(['base64url'])
    .optional()
    .meta({ description: 'The key is in base64url, as `.`, `..` and the empty key (`=`) must be.' }),
});

const PUT_QUERY = KEY_QUERY.extend({
  ttl: numericParameter(z.number().min(0.001).max(Number.MAX_SAFE_INTEGER))
    .optional()
    .meta({ description: 'Seconds until the key expires. Default: no expiry.', example: 60 }),
  context: z
    .string()
    .regex(/^([\da-f]{2})+$/)
    .optional()
    .meta({ description: 'The context of the siblings that this value replaces. It excludes a condition.' }),
});

const CONDITION = z.string().regex(/^\*$|^(W\/)?"[^"]*"$/);
const IF_MATCH = z.object({
  'If-Match': CONDITION.optional().meta({
    description: 'Writes only if the value has this `ETag`, or with `*` if there is one.',
    example: '*',
  }),
});
const CONDITIONS = IF_MATCH.extend({
  'If-None-Match': CONDITION.optional().meta({
    description: 'Writes only if no value has this `ETag`, or with `*` if there is none.',
  }),
});

const ETAG = z.object({ ETag: z.string().meta({ description: 'The digest of the value.' }) });
const BYTES = {
  'application/octet-stream': { schema: { type: 'string', format: 'binary' }, example: 'hello' },
} as const;

const PUT: Route = {
  method: 'put',
  path: PATH,
  operationId: 'putKey',
  summary: 'Stores the body as the value of a key.',
  description: 'Runs `SET`, or `TORC.PUT` if there is a context.',
  request: { params, query: PUT_QUERY, headers: CONDITIONS, body: { content: BYTES } },
  responses: { 204: { description: 'The value is stored.', headers: ETAG } },
};

const GET: Route = {
  method: 'get',
  path: PATH,
  operationId: 'getKey',
  summary: 'Returns the value of a key.',
  description: 'Runs `GET`.',
  request: {
    params,
    query: KEY_QUERY,
    headers: z.object({
      'If-Match': z.string().optional().meta({ description: 'Reads only if the value has one of these tags.' }),
      'If-None-Match': z.string().optional().meta({ description: 'Returns 304 if the value has one of these tags.' }),
    }),
  },
  responses: {
    200: { description: 'The value.', headers: ETAG, content: BYTES },
    304: { description: 'The value is unchanged.', headers: ETAG },
  },
};

const SIBLINGS: Route = {
  method: 'get',
  path: `${PATH}/siblings`,
  operationId: 'getSiblings',
  summary: 'Returns the concurrent values of a key, and their context.',
  description: 'Runs `TORC.GET`.',
  request: { params, query: KEY_QUERY },
  responses: {
    200: {
      description: 'The `context` for a write, and the `values` in base64. A missing key has no values.',
      content: { 'application/json': { schema: z.object({ context: z.string(), values: z.array(z.base64()) }) } },
    },
  },
};

const DELETE: Route = {
  method: 'delete',
  path: PATH,
  operationId: 'deleteKey',
  summary: 'Deletes a key of any type.',
  description: 'Runs `DEL`, or `DELEX` if there is a condition.',
  request: { params, query: KEY_QUERY, headers: IF_MATCH },
  responses: { 204: { description: 'The key is deleted, or did not exist.' } },
};

export function addKeyRoutes(app: HttpApp): void {
  addRoute(app, PUT, putKey);
  addRoute(app, GET, getKey);
  addRoute(app, SIBLINGS, getSiblings);
  addRoute(app, DELETE, deleteKey);
}

async function putKey(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const { encoding, ttl, context, ...scope } = parseQuery(PUT_QUERY, exchange.query);
  const key = keyOfPath(exchange.path, encoding);
  const condition = setConditionArgs(exchange.incoming.headers);
  if (context !== undefined && condition.length > 0) {
    throw new HttpError('MISMATCH', 'a write takes either a context or a condition, not both');
  }
  const expiry = ttl === undefined ? [] : ['PX', String(Math.min(Math.round(ttl * 1000), Number.MAX_SAFE_INTEGER))];
  const value = await exchange.body();
  const write =
    context === undefined ? ['SET', key, value, ...condition] : ['TORC.PUT', key, value, 'CONTEXT', context];
  if ((await caller.run([...write, ...expiry], scope)) === null) throw preconditionFailed();
  return emptyResponse(204, { etag: entityTagOf(value) });
}

async function getKey(exchange: HttpExchange): Promise<Response> {
  const value = await readKey(exchange);
  const etag = entityTagOf(value);
  if (isNotModified(exchange.incoming.headers, etag)) return emptyResponse(304, { etag });
  return new Response(value, { headers: valueResponseHeaders(value, etag) });
}

/** Resolves with the value that a request addresses. Rejects with an `HttpError`, also if the key does not exist. */
export async function readKey(exchange: HttpExchange): Promise<Uint8Array> {
  const caller = await exchange.authenticate();
  const query = exchange.query === '' ? undefined : parseQuery(KEY_QUERY, exchange.query);
  const value = await caller.run(['GET', keyOfPath(exchange.path, query?.encoding)], query);
  if (value instanceof Uint8Array) return value;
  throw NO_SUCH_KEY;
}

async function getSiblings(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const { encoding, ...scope } = parseQuery(KEY_QUERY, exchange.query);
  const reply = await caller.run(['TORC.GET', keyOfPath(exchange.path, encoding)], scope);
  const [context, ...values] = (reply as readonly Uint8Array[]).map((bytes) => Buffer.from(bytes));
  return jsonResponse(
    JSON.stringify({ context: String(context), values: values.map((one) => one.toString('base64')) }),
  );
}

async function deleteKey(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const { encoding, ...scope } = parseQuery(KEY_QUERY, exchange.query);
  const key = keyOfPath(exchange.path, encoding);
  const condition = deleteConditionArgs(exchange.incoming.headers);
  // The count of DEL is ignored, because without a leader it can be 0 although the key is deleted.
  if (condition.length === 0) await caller.run(['DEL', key], scope);
  else if ((await caller.run(['DELEX', key, ...condition], scope)) === 0) throw preconditionFailed();
  return emptyResponse(204);
}
