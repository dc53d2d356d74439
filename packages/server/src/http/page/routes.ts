/**
 * The routes of the live page. None of them changes data. The queries about keys use POST, so that key names stay out
 * of URLs and of proxies' logs.
 */
import { RESPONSE_ALREADY_SENT } from '@hono/node-server/utils/response';
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import { type SignInPolicy, KEY_TYPES } from '@torc/dashboard/model';
import { z } from 'zod';
import type { RequestCommandRunner } from '../request-command-runner.ts';
import type { HttpApp, HttpContext } from '../context.ts';
import { HttpError } from '../http-error.ts';
import { parseQuery } from '../parameters.ts';
import { jsonResponse } from '../responses.ts';
import { currentUserRightsOf, streamStatusFeed } from './event-stream.ts';
import { StatusFeed } from './status-feed.ts';
import { scanPageOfKeys, readPageOfKeyValue } from './key-browser.ts';
import { readKeyReplicas } from './key-replicas.ts';
import { PAGE_FILES, PageFiles } from './page-files.ts';

const db = z.int().min(0);
const cursor = z
  .string()
  .regex(/^[a-z]+ \d{1,20}(-\d{1,20})?$/)
  .nullable();
const NO_PARAMETERS = z.strictObject({});
const KEY_NAME = z.strictObject({ db, key: z.string() });
const VALUE_QUERY = z.strictObject({ db, key: z.string(), cursor });
const KEY_QUERY = z.strictObject({
  db,
  pattern: z.string(),
  isPrefix: z.boolean().default(false),
  type: z.enum(KEY_TYPES).nullable(),
  cursor: z.string().nullable(),
});

export function addStatusPageRoutes(app: HttpApp, { info, closing }: HttpContext): void {
  const files = new PageFiles();
  const feed = new StatusFeed(info, closing);
  for (const file of PAGE_FILES) {
    app.get(file.path, ({ env }) => {
      env.markAsLivePage();
      return files.response(file, env.incoming.headers);
    });
  }

  // Without credentials this succeeds even if the node needs a password, so that the page can ask for one.
  app.get('/page/access', async ({ env }) => {
    env.markAsLivePage();
    if (env.incoming.headers.authorization !== undefined) await env.authenticate();
    const { users } = info.access;
    const { isOn, isNopass } = users.default.user;
    const signIn = users.isUnused ? 'none' : isOn && isNopass ? 'optional' : 'required';
    return jsonResponse(JSON.stringify({ signIn } satisfies SignInPolicy));
  });

  app.get('/page/feed', async ({ env }) => {
    env.markAsLivePage();
    streamStatusFeed(feed, info, await env.authenticate(), env.outgoing);
    return RESPONSE_ALREADY_SENT;
  });

  const query = <T>(
    path: string,
    schema: z.ZodType<T>,
    answer: (caller: RequestCommandRunner, rights: CompiledAclRights, body: T) => Promise<unknown>,
  ): void => {
    app.post(path, async ({ env }) => {
      env.markAsLivePage();
      const caller = await env.authenticate();
      parseQuery(NO_PARAMETERS, env.query);
      const body = parsed(schema, await env.jsonBody());
      const rights = currentUserRightsOf(info, caller);
      if (rights === undefined) throw new HttpError('NOAUTH', 'the credentials are no longer valid: sign in again');
      return jsonResponse(JSON.stringify(await answer(caller, rights, body)));
    });
  };
  query('/page/keys', KEY_QUERY, (caller, rights, body) => {
    const index = info.node.engine.parts.keyIndex.status().find((one) => one.db === body.db);
    return scanPageOfKeys(caller, rights, body, index?.state === 'complete');
  });
  query('/page/value', VALUE_QUERY, readPageOfKeyValue);
  query('/page/replicas', KEY_NAME, (caller, _, name) => readKeyReplicas(caller, name));
}

function parsed<T>(schema: z.ZodType<T>, body: Buffer): T {
  try {
    return schema.parse(JSON.parse(body.toString()));
  } catch (error) {
    if (!(error instanceof SyntaxError || error instanceof z.ZodError)) throw error;
    throw new HttpError('ERR', 'the body is not a query of the live page: reload the page');
  }
}
