/** The configuration reference is up to date. */
import { test } from 'node:test';
import { configurationPage } from './configuration-page.ts';
import { assertPageUpToDate } from './generated-page.ts';

test('docs/reference/configuration.md is up to date with the table of settings', () => {
  assertPageUpToDate('configuration.md', configurationPage());
});
