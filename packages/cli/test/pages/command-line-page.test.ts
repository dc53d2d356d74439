/** The command-line reference is up to date, and lists the exit codes of every command. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EXIT_CODES } from '../../src/exit-codes.ts';
import { torcProgram } from '../../src/program.ts';
import { commandLinePage } from './command-line-page.ts';
import { assertPageUpToDate } from './generated-page.ts';

test('docs/reference/command-line.md is up to date with the help of the commands', async () => {
  assertPageUpToDate('command-line.md', commandLinePage(await torcProgram('')));
});

test('the table of exit codes lists every command exactly once', async () => {
  const names = (await torcProgram('')).commands.map((command) => command.name());
  assert.deepEqual(EXIT_CODES.flatMap(({ commands }) => commands).sort(), names.sort());
});
