/** Checks that the pages in docs/api match the built declarations. */
import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { apiPages } from '../../../tools/api/pages.ts';
import { root } from '../../../tools/root.ts';

for (const { path, text } of apiPages()) {
  it(`${path} matches the current docstrings`, () => {
    const stored = existsSync(join(root, path)) ? readFileSync(join(root, path), 'utf8') : '';
    assert.ok(stored === text, `${path} is not what the docstrings say: npm run docs`);
  });
}
