/** Checks that the command reference matches the command table. `TORC_WRITE_PAGES=1` regenerates the reference. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { wrapPage } from '../../../tools/source/wrap.ts';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { commandsPage } from './commands-page.ts';

const page = new URL('../../../docs/reference/commands.md', import.meta.url);

test('docs/reference/commands.md matches the command table', () => {
  const made = wrapPage(commandsPage());
  if (process.env['TORC_WRITE_PAGES'] === '1') writeFileSync(page, made);
  assert.equal(readFileSync(page, 'utf8'), made, 'out of date: npm run docs');
});

test('the command reference lists every command, except the internal ones', () => {
  const made = commandsPage();
  for (const row of COMMANDS.rows) {
    for (const { name } of row.subcommands ?? [row]) {
      const line = new RegExp(`^\\| \`${name.replace('|', ' ').replace('.', '\\.').toUpperCase()}[ \`]`, 'm');
      assert.equal(line.test(made), !row.isInternal, name);
    }
  }
});
