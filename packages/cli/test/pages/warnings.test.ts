/**
 * Tests that the documentation warns of settings and releases that weaken a guarantee or cannot be undone, in the
 * sections where a reader would rely on the guarantee.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';

/** The text of a page from a heading to the next one, on one line. */
function sectionOf(page: string, heading: string): string {
  const text = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8');
  const section = text.split(/^#+ /m).find((one) => one.startsWith(`${heading}\n`));
  return (section ?? assert.fail(`${page} has no section ${heading}`)).replaceAll(/\s+/g, ' ');
}

for (const [page, heading, warning] of [
  ['operating/install.md', 'Durability', /--sync-every.*can then lose acknowledged writes/],
  ['operating/runbook.md', 'TorcNotReady', /release-refused`: a member runs an incompatible release/],
] as const) {
  test(`docs/${page} has the required warning in its section "${heading}"`, () => {
    assert.match(sectionOf(page, heading), warning);
  });
}
