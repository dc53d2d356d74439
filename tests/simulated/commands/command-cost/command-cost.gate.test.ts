/** Counts the bytes that cheap commands read and log, on keys of a moderate size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { COMMANDS } from '@torc/server/admin/server-commands';
import { CHEAP_CALLS, REPLACING_CALLS, WHOLE_VALUE_COMMANDS } from './calls.ts';
import { commandOf, testCommandCosts } from './cost-checks.ts';

test('every command with a key has a call, or is listed as working on whole values', () => {
  const called = [...CHEAP_CALLS, ...REPLACING_CALLS].map((call) => commandOf(call).name);
  const all = COMMANDS.rows.flatMap((row) => row.subcommands ?? [row]).filter(({ keySpecs }) => keySpecs.length > 0);
  assert.deepEqual(
    [...new Set([...called, ...WHOLE_VALUE_COMMANDS])].toSorted(),
    all.map(({ name }) => name).toSorted(),
  );
});

testCommandCosts({ items: 20_000, valueBytes: 1024 * 1024 });
