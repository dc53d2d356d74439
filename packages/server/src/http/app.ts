/** Assembles the routes of the HTTP interface. */
import { OpenAPIHono } from '@hono/zod-openapi';
import { addApiRoutes } from './api.ts';
import type { HttpApp, HttpContext, HttpEnv } from './context.ts';
import type { HttpExchange } from './http-exchange.ts';
import { HttpError } from './http-error.ts';
import { addStatusPageRoutes } from './page/routes.ts';
import { errorResponse } from './responses.ts';

const METHODS = ['GET', 'PUT', 'POST', 'DELETE'];

/** `failed` converts an exception of a route into its response. */
export function createApp(context: HttpContext, failed: (error: unknown) => Response): HttpApp {
  // Match the path as it was sent, because decoding it or resolving its dot segments would change the key in it.
  const app = new OpenAPIHono<HttpEnv>({ getPath: (_request, options) => (options as { env: HttpExchange }).env.path });
  addApiRoutes(app, context.info.table, context.info.version, () => context.observed.ring?.hasMemberBelow(7) === true);
  addStatusPageRoutes(app, context);
  app.notFound(({ env }) => unmatched(app, env.path));
  app.onError(failed);
  return app;
}

function unmatched(app: HttpApp, path: string): Response {
  const methods = METHODS.filter((method) => app.router.match(method, path)[0].length > 0);
  if (methods.length === 0) {
    const advice = 'see /openapi.json, and write a slash in a key as %2F';
    return errorResponse(new HttpError('NOTFOUND', `no such path: ${advice}`));
  }
  const allow = [...methods, ...(methods.includes('GET') ? ['HEAD'] : [])].join(', ');
  return errorResponse(new HttpError('METHOD', `this path allows only ${allow}`), { allow });
}
