/** The resource `/v1/keys`: the keys of a database, page by page. */
import { z } from '@hono/zod-openapi';
import type { HttpApp } from '../context.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { DB_PARAMETER, CONSISTENCY_LEVEL_PARAMETER, numericParameter, parseQuery } from '../parameters.ts';
import { jsonResponse } from '../responses.ts';
import { addRoute, type Route } from '../route.ts';
import { KEYS_PATH, pathOfKey } from './key-path.ts';

const DEFAULT_COUNT = 100;
const MAX_COUNT = 10_000;

export const TYPE_PARAMETER: z.ZodType<string> = z
  .enum(['string', 'hash', 'list', 'set', 'zset', 'stream', 'ReJSON-RL'])
  .meta({ description: 'Lists only keys of this type.', example: 'string' });

const QUERY = z.strictObject({
  db: DB_PARAMETER.optional(),
  level: CONSISTENCY_LEVEL_PARAMETER.optional(),
  cursor: z
    .string()
    .regex(/^[0-9]{1,16}$/)
    .refine((text) => Number.isSafeInteger(Number(text)), 'no page has this cursor')
    .optional()
    .meta({ description: 'The cursor of the previous page.' }),
  match: z.string().optional().meta({ description: 'A pattern, as for `SCAN`.', example: 'greet*' }),
  type: TYPE_PARAMETER.optional(),
  count: numericParameter(z.int().min(1).max(MAX_COUNT))
    .optional()
    .meta({ description: `About how many keys to examine. Default: ${DEFAULT_COUNT}.`, example: 1000 }),
});

const PAGE = z.object({
  keys: z.array(
    z.object({
      key: z.string().meta({ description: 'The key as text, with U+FFFD for bytes that are not UTF-8.' }),
      path: z.string().meta({ description: 'The path and query that address exactly this key.' }),
    }),
  ),
  cursor: z.string().nullable(),
});

export const KEY_PAGE_RESPONSES: Route['responses'] = {
  200: {
    description:
      'The `keys`, each with its `path`, and a `cursor`, which is null on the last page. Pages may be empty.',
    content: { 'application/json': { schema: PAGE } },
  },
};

const SCAN: Route = {
  method: 'get',
  path: KEYS_PATH,
  operationId: 'scanKeys',
  summary: 'Lists a page of keys.',
  description: 'Runs `SCAN`.',
  request: { query: QUERY },
  responses: KEY_PAGE_RESPONSES,
};

export function addScanRoute(app: HttpApp): void {
  addRoute(app, SCAN, scanKeys);
}

async function scanKeys(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const { cursor = '0', match = '*', type, count = DEFAULT_COUNT, db = 0, level } = parseQuery(QUERY, exchange.query);
  const filter = ['MATCH', Buffer.from(match, 'latin1'), ...(type === undefined ? [] : ['TYPE', type])];
  const reply = await caller.run(['SCAN', cursor, 'COUNT', String(count), ...filter], { db, level });
  const [nextBytes, keys] = reply as readonly [Uint8Array, readonly Uint8Array[]];
  const next = Buffer.from(nextBytes).toString();
  return keyPageResponse(keys, db, next === '0' ? null : next);
}

export function keyPageResponse(keys: readonly Uint8Array[], db: number, cursor: string | null): Response {
  const page: z.infer<typeof PAGE> = {
    keys: keys.map((bytes) => Buffer.from(bytes)).map((key) => ({ key: key.toString(), path: pathOfKey(key, db) })),
    cursor,
  };
  return jsonResponse(JSON.stringify(page));
}
