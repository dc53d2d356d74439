/** A node without `--http-port` must not load the HTTP framework, which would delay its start. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

test('the server imports the HTTP framework lazily', () => {
  const files = new Set([new URL('../../src/server.ts', import.meta.url).href]);
  const packages = new Set<string>();
  for (const file of files) {
    const imports = readFileSync(new URL(file), 'utf8').matchAll(/^(?:import|export) (?!type )[^;]*? from '(.+)';$/gm);
    for (const [, name = ''] of imports) {
      if (name.startsWith('.')) files.add(new URL(name, file).href);
      else packages.add(name);
    }
  }
  assert.ok(packages.has('node:net'), 'the imports were followed');
  assert.deepEqual(
    [...packages].filter((name) => /hono|zod|@torc\/dashboard/.test(name)),
    [],
  );
});
