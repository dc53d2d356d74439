/** The configuration reference is up to date. */
import { test } from 'node:test';
import { configurationPage } from './configuration-page.ts';
import { holdPage } from './held-page.ts';

test('docs/reference/configuration.md is up to date with the table of settings', () => {
  holdPage('configuration.md', configurationPage());
});
