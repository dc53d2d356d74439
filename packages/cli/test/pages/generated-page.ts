/** Asserts that a generated page is up to date. With `TORC_WRITE_PAGES=1`, rewrites the page first. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { wrapPage } from '../../../../tools/source/wrap.ts';

export function assertPageUpToDate(name: string, text: string): void {
  const made = wrapPage(text);
  const page = new URL(`../../../../docs/reference/${name}`, import.meta.url);
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(page, made);
  assert.equal(readFileSync(page, 'utf8'), made, 'out of date: npm run docs');
}
