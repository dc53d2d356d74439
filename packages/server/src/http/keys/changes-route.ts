/** The resource `/v1/changes`: a database's change feed as server-sent events. */
import { once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { setImmediate, setTimeout } from 'node:timers/promises';
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import { z } from '@hono/zod-openapi';
import type { HttpApp } from '../context.ts';
import { HTTP_STATUS_BY_ERROR_CODE, HttpError } from '../http-error.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { DB_PARAMETER, parseQuery } from '../parameters.ts';
import type { RequestCommandRunner } from '../request-command-runner.ts';
import { EVENT_STREAM_HEADERS } from '../responses.ts';
import { addRoute, type Route } from '../route.ts';
import { pathOfKey } from './key-path.ts';

/** Published in `docs/reference/limits.md`. */
const RETRY_MS = 250;
/** A quiet stream gets an event this often. It keeps proxies from closing the stream, and moves the reader's cursor. */
const QUIET_MS = 15_000;

const QUERY = z.strictObject({
  db: DB_PARAMETER.optional(),
  prefix: z.string().optional().meta({ description: 'Lists only keys with this prefix.', example: 'greet' }),
  cursor: z.string().optional().meta({ description: 'The cursor of the previous page.' }),
});

const CHANGES: Route = {
  method: 'get',
  path: '/v1/changes',
  operationId: 'followChanges',
  summary: 'Follows the change feed.',
  description: 'Runs `TORC.FEED READ`. Each event has a cursor as its id, and `Last-Event-ID` overrides `cursor`.',
  request: { query: QUERY },
  responses: {
    200: {
      description:
        'Server-sent events. `changes` has `changes`, each with its `event`, `key` and `path`, and `current`. `resync` asks for a listing of all keys. `failure` has an `error`, and is the last.',
      content: { 'text/event-stream': { schema: z.string() } },
    },
  },
};

export function addChangesRoute(app: HttpApp): void {
  addRoute(app, CHANGES, followChanges);
}

async function followChanges(exchange: HttpExchange): Promise<Response> {
  const caller = await exchange.authenticate();
  const { db = 0, prefix = '', cursor } = parseQuery(QUERY, exchange.query);
  const { incoming, outgoing } = exchange;
  const after = incoming.headers['last-event-id']?.toString() || cursor || undefined;
  const reader = new EventReader(caller, db, Buffer.from(prefix, 'latin1'), after);
  // A permanent error gets its status, which also ends a browser's attempts to reconnect.
  const first = await reader.next();
  const { signal } = caller;
  outgoing.writeHead(200, EVENT_STREAM_HEADERS).flushHeaders();
  try {
    for (let text = first; incoming.method !== 'HEAD'; text = await reader.next()) {
      if (!caller.isAuthenticated) throw new HttpError('NOAUTH', 'the credentials are no longer valid');
      await send(outgoing, text, signal);
      await (reader.hasFailed ? setTimeout(RETRY_MS, undefined, { signal }) : setImmediate());
      signal.throwIfAborted();
    }
  } catch (error) {
    if (error instanceof HttpError && !signal.aborted)
      outgoing.write(`event: failure\ndata: ${JSON.stringify(error)}\n\n`);
    else if (!signal.aborted) throw error;
  } finally {
    outgoing.end();
  }
  return RESPONSE_ALREADY_SENT;
}

/** The next page is read only when the client has taken this one, so a slow client costs nothing. */
async function send(outgoing: ServerResponse, text: string, signal: AbortSignal): Promise<void> {
  if (text !== '' && !outgoing.write(text)) await once(outgoing, 'drain', { signal });
}

class EventReader {
  hasFailed = false;
  readonly #caller: RequestCommandRunner;
  readonly #db: number;
  readonly #prefix: Uint8Array;
  #cursor: string | undefined;
  #sent = { isCurrent: false, atMs: performance.now() };

  constructor(caller: RequestCommandRunner, db: number, prefix: Uint8Array, cursor: string | undefined) {
    this.#caller = caller;
    this.#db = db;
    this.#prefix = prefix;
    this.#cursor = cursor;
  }

  /** Resolves to the text to send, which may be empty. Rejects only with an error that another attempt would repeat. */
  async next(): Promise<string> {
    this.hasFailed = false;
    try {
      return (this.#cursor === undefined ? undefined : await this.#read(this.#cursor)) ?? (await this.#restart());
    } catch (error) {
      if (!(error instanceof HttpError && error.status === HTTP_STATUS_BY_ERROR_CODE.UNAVAILABLE)) throw error;
      this.hasFailed = true;
      return this.#leftMs <= 0 ? this.#noted(': waiting\n\n', false) : '';
    }
  }

  /** Resolves to `undefined` if the feed cannot name the changed keys. */
  async #read(cursor: string): Promise<string | undefined> {
    const db = this.#db;
    // A client that has caught up must learn it at once.
    const block = this.#sent.isCurrent ? ['BLOCK', String(Math.max(1, Math.ceil(this.#leftMs)))] : [];
    const reply = await this.#caller
      .run(['TORC.FEED', 'READ', cursor, 'PREFIX', this.#prefix, ...block], { db })
      .catch(ignoreResync);
    const [next, current, pairs] = (reply ?? []) as [Uint8Array?, number?, [Uint8Array, Uint8Array | null][]?];
    if (next === undefined || pairs === undefined || pairs.some(([, key]) => key === null)) return undefined;
    this.#cursor = Buffer.from(next).toString();
    const isCurrent = current === 1;
    if (pairs.length === 0 && !isCurrent && this.#leftMs > 0) return '';
    const changes = pairs.map(([event, bytes]) => {
      const key = Buffer.from(bytes as Uint8Array);
      return { event: Buffer.from(event).toString(), key: key.toString(), path: pathOfKey(key, db) };
    });
    return this.#event('changes', { changes, current: isCurrent }, isCurrent);
  }

  async #restart(): Promise<string> {
    const reply = await this.#caller.run(['TORC.FEED', 'CURSOR', 'PREFIX', this.#prefix], { db: this.#db });
    this.#cursor = Buffer.from(reply as Uint8Array).toString();
    return this.#event('resync', {}, false);
  }

  /** The time until a quiet stream needs an event. */
  get #leftMs(): number {
    return this.#sent.atMs + QUIET_MS - performance.now();
  }

  /** JSON has no line ends, so a key cannot begin another field. */
  #event(name: string, data: object, isCurrent: boolean): string {
    return this.#noted(`event: ${name}\nid: ${this.#cursor}\ndata: ${JSON.stringify(data)}\n\n`, isCurrent);
  }

  #noted(text: string, isCurrent: boolean): string {
    this.#sent = { isCurrent, atMs: performance.now() };
    return text;
  }
}

function ignoreResync(error: unknown): undefined {
  if (!(error instanceof HttpError && error.code === 'RESYNC')) throw error;
}
