/** Declares a route once, for both the router and the OpenAPI document. */
import { type RouteConfig, z } from '@hono/zod-openapi';
import { hasBody } from './body-headers.ts';
import type { HttpApp } from './context.ts';
import type { HttpExchange } from './http-exchange.ts';
import { HTTP_STATUS_BY_ERROR_CODE, HttpError } from './http-error.ts';

/** Its `responses` list only successes. The errors are the same for all routes. */
export type Route = RouteConfig;

export type Handler = (exchange: HttpExchange) => Promise<Response>;

const ERROR = z
  .object({
    error: z.string().meta({ description: 'The code, followed by a message.' }),
    code: z.string().meta({ description: 'The error code, as in RESP.' }),
  })
  .openapi('Error');

/**
 * Handlers validate their input themselves, with the schemas of the route. The framework's validators decode keys as
 * UTF-8, read bodies before authentication, and cost more than the rest of a GET.
 */
export function addRoute(app: HttpApp, route: Route, handler: Handler): void {
  const errors = Object.fromEntries(errorStatuses().map((status) => [status, errorRef(status)]));
  app.openAPIRegistry.registerPath({ ...route, responses: { ...route.responses, ...errors } });
  app.on(route.method, route.path.replaceAll(/\{(\w+)\}/g, ':$1'), ({ env }) => {
    requireDeclaredInput(route, env);
    return handler(env);
  });
}

/** A client that sends a body or a condition relies on it. The handler checks the parameters. */
function requireDeclaredInput({ method, request }: Route, { incoming: { headers } }: HttpExchange): void {
  if (request?.body === undefined && hasBody(headers))
    throw new HttpError('ERR', `${method.toUpperCase()} takes no body: put the parameters into the query`);
  if (method === 'post' && (headers['if-match'] ?? headers['if-none-match']) !== undefined)
    throw new HttpError(
      'ERR',
      'If-Match and If-None-Match do not apply to commands: use an option such as IFDEQ or NX',
    );
}

/** Adds the error responses, to which all routes refer, to the document. */
export function registerErrorResponses({ openAPIRegistry }: HttpApp): void {
  openAPIRegistry.register('Error', ERROR);
  for (const status of errorStatuses()) {
    const codes = Object.entries(HTTP_STATUS_BY_ERROR_CODE).flatMap(([code, one]) => (one === status ? [code] : []));
    openAPIRegistry.registerComponent('responses', `Error${status}`, {
      description: `${codes.join(', ')}${status === HTTP_STATUS_BY_ERROR_CODE.ERR ? ', or any other code' : ''}`,
      content: { 'application/json': { schema: { $ref: '#/components/schemas/Error' } } },
    });
  }
}

function errorStatuses(): number[] {
  return [...new Set(Object.values(HTTP_STATUS_BY_ERROR_CODE))];
}

function errorRef(status: number): { $ref: string } {
  return { $ref: `#/components/responses/Error${status}` };
}
