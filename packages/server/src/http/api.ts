/** The documented routes, and the OpenAPI document that is generated from them. */
import type { CommandTable } from '@torc/commands/table/command-table';
import { addCommandRoutes } from './commands/command-routes.ts';
import type { HttpApp } from './context.ts';
import { addChangesRoute } from './keys/changes-route.ts';
import { addKeyRoutes } from './keys/key-routes.ts';
import { addRangeRoute } from './keys/range-route.ts';
import { addScanRoute } from './keys/scan-route.ts';
import { jsonResponse } from './responses.ts';
import { registerErrorResponses } from './route.ts';

export function addApiRoutes(
  app: HttpApp,
  table: CommandTable,
  version: string,
  needsOldCursors = (): boolean => false,
): void {
  addKeyRoutes(app);
  addScanRoute(app);
  addRangeRoute(app, needsOldCursors);
  addChangesRoute(app);
  addCommandRoutes(app, table);
  registerErrorResponses(app);
  app.openAPIRegistry.registerComponent('securitySchemes', 'basic', { type: 'http', scheme: 'basic' });
  app.openAPIRegistry.registerComponent('securitySchemes', 'bearer', {
    type: 'http',
    scheme: 'bearer',
    description: '`user:password`, or only the password of the user `default`.',
  });
  const head = {
    openapi: '3.1.0',
    info: { title: 'Torc', version, description: 'Keys as resources, and any command in the REST form of Upstash.' },
    // The empty requirement is for nodes that need no password.
    security: [{ bearer: [] }, { basic: [] }, {}],
  };
  let json: string | undefined;
  app.get('/openapi.json', () => jsonResponse((json ??= JSON.stringify(app.getOpenAPI31Document(head)))));
}
