/** Checks that the reference of the JSON outputs matches their types. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { JSON_PAGE, jsonPage } from './json-page.ts';

test(`${JSON_PAGE} matches the types of the outputs`, () => {
  assert.equal(readFileSync(join(root, JSON_PAGE), 'utf8'), jsonPage(), 'out of date: npm run docs');
});
