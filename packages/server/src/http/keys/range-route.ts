/** The resource `/v1/range`: the keys with a prefix, in byte order, page by page. */
import { z } from '@hono/zod-openapi';
import { decodeListingCursor, encodeListingCursor, FOREIGN_CURSOR_TEXT } from '@torc/base/listing-cursor';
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
    .regex(/^[\w-]+$/)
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

/** While the ring has a member of release 0.6, which may get the next request, cursors have that release's form. */
export function addRangeRoute(app: HttpApp, needsOldCursors: () => boolean): void {
  addRoute(app, RANGE, (exchange) => listKeys(exchange, needsOldCursors()));
}

async function listKeys(exchange: HttpExchange, needsOldCursor: boolean): Promise<Response> {
  const caller = await exchange.authenticate();
  const query = parseQuery(QUERY, exchange.query);
  const { cursor, type, limit = DEFAULT_KEYS_PER_RANGE_PAGE, db = 0, level } = query;
  const [prefix, isReverse] = [Buffer.from(query.prefix ?? '', 'latin1'), query.reverse === 'true'];
  const bounds = { MIN: boundOf('gt', query.gt, query.gte) ?? '-', MAX: boundOf('lt', query.lt, query.lte) ?? '+' };
  if (cursor !== undefined) resumeAfter(bounds, keyOfCursor(cursor, prefix, isReverse), query.prefix ?? '', isReverse);
  const words = ['MIN', bounds.MIN, 'MAX', bounds.MAX, 'COUNT', String(limit)];
  const options = [...(isReverse ? ['REV'] : []), ...(type === undefined ? [] : ['TYPE', type])];
  const args = [...words, ...options].map((word) => Buffer.from(word, 'latin1'));
  const reply = await caller.run(['TORC.RANGE', prefix, ...args], { db, level });
  const [next, keys] = reply as readonly [Uint8Array | null, readonly Uint8Array[]];
  if (next === null) return keyPageResponse(keys, db, null);
  if (needsOldCursor) return keyPageResponse(keys, db, oldCursorOf(next.subarray(1), isReverse));
  const after = encodeListingCursor(next.subarray(1), prefix, isReverse);
  return keyPageResponse(keys, db, Buffer.from(after).toString('base64url'));
}

/** Returns the key in Latin-1. */
function keyOfCursor(cursor: string, prefix: Buffer, isReverse: boolean): string {
  const key = decodeListingCursor(Buffer.from(cursor, 'base64url'), prefix, isReverse);
  if (key !== undefined) return Buffer.from(key).toString('latin1');
  const old = Buffer.from(cursor.slice(1), 'base64url');
  if (old.length > 0 && oldCursorOf(old, isReverse) === cursor && prefix.equals(old.subarray(0, prefix.length)))
    return old.toString('latin1');
  throw new HttpError('MISMATCH', FOREIGN_CURSOR_TEXT);
}

function oldCursorOf(key: Uint8Array, isReverse: boolean): string {
  return (isReverse ? 'd' : 'a') + Buffer.from(key).toString('base64url');
}

/** A cursor only narrows the bounds. Invalid bounds stay as they are, so that the command refuses them. */
function resumeAfter(bounds: { MIN: string; MAX: string }, key: string, prefix: string, isReverse: boolean): void {
  const [min, max] = [bounds.MIN, bounds.MAX].map((word) => (/^[[(]/.test(word) ? word.slice(1) : undefined));
  if ([min, max].some((one) => one?.startsWith(prefix) === false)) return;
  if (min !== undefined && max !== undefined && min > max) return;
  const [isBelow, isAbove] = [min !== undefined && key < min, max !== undefined && key > max];
  if (isReverse && !isAbove) bounds.MAX = `(${isBelow ? min : key}`;
  if (!isReverse && !isBelow) bounds.MIN = `(${isAbove ? max : key}`;
}

function boundOf(name: string, exclusive: string | undefined, inclusive: string | undefined): string | undefined {
  if (exclusive === undefined) return inclusive === undefined ? undefined : `[${inclusive}`;
  if (inclusive === undefined) return `(${exclusive}`;
  throw new HttpError('MISMATCH', `the parameters ${name} and ${name}e cannot be used together`);
}
