/**
 * Installation must not compile anything: a fresh clone has to start on a machine without Python or a C++ compiler.
 *
 * better-sqlite3 ships binaries, and sets `gypfile: false` so that npm does not build it. But npm omits that field from
 * the lockfile, so `npm ci` builds it anyway. The field is therefore added manually, and has to be restored whenever
 * npm rewrites the lockfile.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';

test('package-lock.json keeps npm from compiling better-sqlite3', () => {
  const lock = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { gypfile?: boolean }>;
  };
  const entry = lock.packages['node_modules/better-sqlite3'];
  assert.equal(
    entry?.gypfile,
    false,
    'add "gypfile": false to node_modules/better-sqlite3 in package-lock.json: npm dropped it',
  );
});
