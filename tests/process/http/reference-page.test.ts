/**
 * Generates `docs/reference/http.md` from the OpenAPI document and the command table, and checks that it is current.
 */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { OpenAPIHono } from '@hono/zod-openapi';
import { wrapPage } from '../../../tools/source/wrap.ts';
import { ACL_COMMAND_CATALOG, COMMANDS } from '@torc/server/admin/server-commands';
import { addApiRoutes } from '@torc/server/http/api';
import type { HttpEnv } from '@torc/server/http/context';
import { type ApiDocument, operationsOf } from './api-document.ts';

const page = new URL('../../../docs/reference/http.md', import.meta.url);

test('docs/reference/http.md matches the OpenAPI document', async () => {
  const app = new OpenAPIHono<HttpEnv>();
  addApiRoutes(app, COMMANDS, '0.0.0');
  const made = wrapPage(referencePage((await (await app.request('/openapi.json')).json()) as ApiDocument));
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(page, made);
  assert.equal(readFileSync(page, 'utf8'), made, 'out of date: npm run docs');
});

function referencePage(document: ApiDocument): string {
  const operations = operationsOf(document).filter(({ path }) => !path.startsWith('/db/'));
  const routes = operations.map(({ method, path, summary, description = '', parameters = [], responses }) => {
    const names = parameters.filter((one) => one.in !== 'path').map(({ name }) => `\`${name}\``);
    const successes = Object.entries(responses).filter(([status]) => Number(status) < 400);
    const results = successes.map(([status, response]) => `${status}: ${response.description}`);
    return `| \`${method} ${path}\` | ${`${summary} ${description}`.trim()} | ${names.join(', ')} | ${results.join(' ')} |`;
  });
  const parameters = operations
    .flatMap((operation) => operation.parameters ?? [])
    .map(({ name, in: place, description }) => `| \`${name}\` | ${place} | ${description} |`);
  const statuses = Object.entries(document.components.responses).map(
    ([name, { description }]) => `| ${name.slice(-3)} | ${description} |`,
  );
  const refused = [...ACL_COMMAND_CATALOG.commands.keys()].filter(
    (name) => COMMANDS.findByFullName(name)?.needsConnection === true,
  );
  return `# HTTP reference

[Using HTTP](../using/http.md) is the introduction. This page is generated from the OpenAPI 3.1 document, which every
node with \`--http-port\` serves at \`/openapi.json\`.

## Routes

| request | effect | parameters | response |
|---|---|---|---|
${routes.join('\n')}

The \`POST\` routes also exist below \`/db/{db}\`, for another database than 0. They reject the commands that change the
state of a connection: ${refused
    .sort()
    .map((name) => `\`${name.replace('|', ' ').toUpperCase()}\``)
    .join(', ')}.

## Parameters

An unknown or repeated query parameter is an error.

| name | in | meaning |
|---|---|---|
${[...new Set(parameters)].join('\n')}

## Errors

An error has the body \`{"error": "CODE message", "code": "CODE"}\`. [Error codes](errors.md) explains the codes that
RESP has too, and [security](../operating/security.md#http) and [limits](limits.md#http) most others. \`MISMATCH\` means
that parameters contradict each other. A 503 has a \`Retry-After\` header. After a 500 or 504, a write may or may not have taken effect.

| status | codes |
|---|---|
${statuses.join('\n')}
`;
}
