/** The resource `/v1/range`: the keys with a prefix, in byte order, page by page. */
import { z } from '@hono/zod-openapi';
import { DEFAULT_KEYS_PER_RANGE_PAGE, MAX_KEYS_PER_RANGE_PAGE } from '@torc/commands/keys/range';
import type { HttpApp } from '../context.ts';
import { HttpError } from '../http-error.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { CONSISTENCY_LEVEL_PARAMETER, DB_PARAMETER, numericParameter, parseQuery } from '../parameters.ts';
import { addRoute, type Route } from '../route.ts';
import { KEY_PAGE_RESPONSES, keyPageResponse, TYPE_PARAMETER } from './scan-route.ts';

const bound = (description: string): z.ZodOptional<z.ZodString> => z.string().optional().meta({ description });

const QUERY = z.strictObject({
  db: DB_PARAMETER.optional(),
  level: CONSISTENCY_LEVEL_PARAMETER.optional(),
  prefix: z.string().optional().meta({ description: 'Lists only keys with this prefix.', example: 'greet' }),
  gt: bound('Lists only keys after this one. A bound must begin with the prefix.'),
  gte: bound('Lists only this key and later ones.'),
  lt: bound('Lists only keys before this one.'),
  lte: bound('Lists only this key and earlier ones.'),
  reverse: z.enum(['true', 'false']).optional().meta({ description: 'Starts at the highest key. Default: false.' }),
  cursor: z
    .string()
    .regex(/^[ad][\w-]*$/)
    .optional()
    .meta({ description: 'The cursor of the previous page. Repeat the other parameters too.' }),
  type: TYPE_PARAMETER.optional(),
  limit: numericParameter(z.int().min(1).max(MAX_KEYS_PER_RANGE_PAGE))
    .optional()
    .meta({ description: `The maximum number of keys. Default: ${DEFAULT_KEYS_PER_RANGE_PAGE}.`, example: 20 }),
});

const RANGE: Route = {
  method: 'get',
  path: '/v1/range',
  operationId: 'listKeysInOrder',
  summary: 'Lists a page of keys in byte order.',
  description: 'Runs `TORC.RANGE`.',
  request: { query: QUERY },
  responses: KEY_PAGE_RESPONSES,
};

export function addRangeRoute(app: HttpApp): void {
  addRoute(app, RANGE, listKeys);
}

/** A cursor is `a` or `d` for its direction, and then the last key in base64url. */
async function listKeys(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const query = parseQuery(QUERY, exchange.query);
  const { prefix = '', cursor, type, limit = DEFAULT_KEYS_PER_RANGE_PAGE, db = 0, level } = query;
  const [direction, resumed] = query.reverse === 'true' ? (['d', 'MAX'] as const) : (['a', 'MIN'] as const);
  const bounds = { MIN: boundOf('gt', query.gt, query.gte) ?? '-', MAX: boundOf('lt', query.lt, query.lte) ?? '+' };
  if (cursor !== undefined) {
    const key = Buffer.from(cursor.slice(1), 'base64url').toString('latin1');
    if (!cursor.startsWith(direction) || !key.startsWith(prefix))
      throw new HttpError('MISMATCH', 'the cursor comes from a listing with another prefix or direction');
    bounds[resumed] = `(${key}`;
  }
  const words = [prefix, 'MIN', bounds.MIN, 'MAX', bounds.MAX, 'COUNT', String(limit)];
  const options = [...(direction === 'd' ? ['REV'] : []), ...(type === undefined ? [] : ['TYPE', type])];
  const args = [...words, ...options].map((word) => Buffer.from(word, 'latin1'));
  const reply = await caller.run(['TORC.RANGE', ...args], { db, level });
  const [next, keys] = reply as readonly [Uint8Array | null, readonly Uint8Array[]];
  return keyPageResponse(keys, db, next && direction + Buffer.from(next.subarray(1)).toString('base64url'));
}

function boundOf(name: string, exclusive: string | undefined, inclusive: string | undefined): string | undefined {
  if (exclusive === undefined) return inclusive === undefined ? undefined : `[${inclusive}`;
  if (inclusive === undefined) return `(${exclusive}`;
  throw new HttpError('MISMATCH', `the parameters ${name} and ${name}e cannot be used together`);
}
