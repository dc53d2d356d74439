/** Checks that error codes are documented: in errors.md for programmers, and in the runbook for operators. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { ERROR_PREFIX_BY_REFUSAL_CODE } from '@torc/commands/errors';

function codesIn(page: string): Set<string> {
  const text = readFileSync(new URL(`../../../../docs/${page}`, import.meta.url), 'utf8');
  const cells = text.split('\n').flatMap((line) => /^\| (`[^|]*`) \|/.exec(line)?.[1] ?? []);
  return new Set(cells.flatMap((cell) => [...cell.matchAll(/`([A-Z]+)\b[^`]*`/g)].map(([, code = '']) => code)));
}

test('the runbook covers every error code in errors.md', () => {
  const codes = codesIn('reference/errors.md');
  assert.ok(codes.size > 10);
  assert.deepEqual([...codes].toSorted(), [...codesIn('operating/runbook.md')].toSorted());
});

test('errors.md documents every error code with which a node rejects a command', () => {
  const codes = codesIn('reference/errors.md');
  for (const code of Object.values(ERROR_PREFIX_BY_REFUSAL_CODE)) assert.ok(codes.has(code), code);
});
