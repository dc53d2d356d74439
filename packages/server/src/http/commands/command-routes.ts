/**
 * Any command over HTTP, in the form of Upstash's REST API. Its clients append a path to their URL, and cannot add a
 * query. Each route therefore also exists below `/db/{db}`.
 *
 * Upstash's form with the command in the path is left out on purpose: a GET must not write, and URLs end up in logs.
 */
import { z } from '@hono/zod-openapi';
import type { CommandTable } from '@torc/commands/table/command-table';
import type { Reply } from '@torc/wire/resp/reply';
import type { RequestCommandRunner, DbAndConsistencyOptions } from '../request-command-runner.ts';
import { lookUpCommand } from '../command-lookup.ts';
import type { HttpApp } from '../context.ts';
import type { HttpExchange } from '../http-exchange.ts';
import { HttpError } from '../http-error.ts';
import { MAX_COMMANDS_PER_REQUEST } from '../limits.ts';
import { DB_PARAMETER, CONSISTENCY_LEVEL_PARAMETER, parseQuery, validateParameters } from '../parameters.ts';
import { jsonResponse } from '../responses.ts';
import { addRoute, type Route } from '../route.ts';
import { parseCommand, parseCommands } from './command-parser.ts';
import { replyJson, type TextEncoding } from './reply-json.ts';

interface Form {
  readonly path: string;
  readonly operationId: string;
  readonly summary: string;
  readonly body: z.ZodType;
  readonly example: unknown;
  readonly response: z.ZodType;
  readonly responseText: string;
  parse(body: Buffer): string[][];
  run(
    caller: RequestCommandRunner,
    commands: string[][],
    scope: DbAndConsistencyOptions,
    encoding: TextEncoding,
  ): Promise<string>;
}

const PARAMS = z.object({ db: DB_PARAMETER });
const QUERY = z.strictObject({ level: CONSISTENCY_LEVEL_PARAMETER.optional() });
const HEADERS = z.object({
  'Upstash-Encoding': z.enum(['base64']).optional().meta({
    description: 'Encodes the strings in results, except a plain `OK`. Without it, invalid UTF-8 becomes U+FFFD.',
  }),
});

const COMMAND = z
  .array(z.union([z.string(), z.number(), z.boolean()]))
  .min(1)
  .openapi('Command');
const RESULT = z
  .strictObject({ result: z.union([z.string(), z.int(), z.number(), z.null(), z.array(z.unknown())]) })
  .openapi('Result');

const BATCH = {
  body: z.array(COMMAND).max(MAX_COMMANDS_PER_REQUEST),
  example: [
    ['SET', 'visits', 41],
    ['INCR', 'visits'],
  ],
  response: z.array(z.union([RESULT, z.object({ error: z.string(), code: z.string() })])),
  responseText: 'A `result` or an `error` for each command.',
  parse: parseCommands,
};

const FORMS: readonly Form[] = [
  {
    path: '',
    operationId: 'runCommand',
    summary: 'Runs a command.',
    body: COMMAND,
    example: ['SET', 'greeting', 'hello', 'EX', 60],
    response: RESULT,
    responseText: 'The reply, as `result`.',
    parse: (body) => [parseCommand(body)],
    run: async (caller, [args = []], scope, encoding) => replyJson(await caller.run(args, scope), encoding),
  },
  {
    ...BATCH,
    path: '/pipeline',
    operationId: 'runPipeline',
    summary: 'Runs commands in order, not atomically.',
    run: async (caller, commands, scope, encoding) => listJson(await caller.pipeline(commands, scope), encoding),
  },
  {
    ...BATCH,
    path: '/multi-exec',
    operationId: 'runTransaction',
    summary: 'Runs commands between `MULTI` and `EXEC`.',
    run: async (caller, commands, scope, encoding) => listJson(await caller.transaction(commands, scope), encoding),
  },
];

export function addCommandRoutes(app: HttpApp, table: CommandTable): void {
  for (const form of FORMS) {
    const route = routeOf(form);
    addRoute(app, route, (exchange) => run(exchange, form, table));
    const inDatabase: Route = {
      ...route,
      path: `/db/{db}${form.path}`,
      operationId: `${form.operationId}InDatabase`,
      request: { ...route.request, params: PARAMS },
    };
    addRoute(app, inDatabase, (exchange) => run(exchange, form, table));
  }
}

function routeOf({ path, operationId, summary, body, example, response, responseText }: Form): Route {
  const content = { 'application/json': { schema: body, example } };
  return {
    method: 'post',
    path: path === '' ? '/' : path,
    operationId,
    summary,
    request: { query: QUERY, headers: HEADERS, body: { required: true, content } },
    responses: { 200: { description: responseText, content: { 'application/json': { schema: response } } } },
  };
}

async function run(exchange: HttpExchange, form: Form, table: CommandTable): Promise<Response> {
  const caller = await exchange.authenticate();
  const [, first, db = ''] = exchange.path.split('/');
  const scope = { ...(first === 'db' && validateParameters(PARAMS, { db })), ...parseQuery(QUERY, exchange.query) };
  const encoding = encodingOf(exchange.incoming.headers['upstash-encoding']);
  const commands = form.parse(await exchange.jsonBody());
  for (const args of commands) requireStateless(table, args);
  return jsonResponse(await form.run(caller, commands, scope, encoding));
}

function encodingOf(header: string | string[] | undefined): TextEncoding {
  if (header === undefined) return 'utf8';
  if (header === 'base64') return header;
  throw new HttpError('ERR', 'the header Upstash-Encoding must be base64, or absent');
}

/** Rejects the whole request, because its other commands may depend on the rejected one, as they would on a SELECT. */
function requireStateless(table: CommandTable, args: readonly string[]): void {
  const command = lookUpCommand(table, args);
  if (command?.needsConnection !== true) return;
  throw new HttpError(
    'ERR',
    `'${command.name}' needs a RESP connection, so nothing was run: over HTTP, use /multi-exec for a transaction, /db/{db} for a database and ?level= for a level`,
  );
}

function listJson(replies: readonly Reply[], encoding: TextEncoding): string {
  return `[${replies.map((reply) => replyJson(reply, encoding)).join(',')}]`;
}
