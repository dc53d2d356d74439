/** The benchmark has a case for every data command, and expands it as documented. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DATA_COMMANDS } from '@torc/commands/data-commands';
import { casesOf, SUITES, WITHOUT_DATA } from './cases.ts';
import { commandNamesOf, expand, type Size, SIZES } from './template.ts';

test('every data command is timed, or is listed as independent of data', () => {
  const timed = new Set(SUITES.flatMap(casesOf).flatMap(({ call }) => commandNamesOf(call)));
  const names = DATA_COMMANDS.filter(({ isInternal }) => !isInternal).map(({ name }) => name);
  assert.deepEqual(names.filter((name) => !timed.has(name)).sort(), WITHOUT_DATA.toSorted());
});

test('a template has the numbers of its request, key and elements, and keeps quoted text', () => {
  const template = 'HSET h:# [f% @] ; EVAL "return t[1] % #t" 0 ~ $n';
  assert.deepEqual(expand(template, SIZES[0] as Size, 1002), [
    ['HSET', 'h:2', 'f0', '7', 'f1', '6', 'f2', '5', 'f3', '4'],
    ['EVAL', 'return t[1] % #t', '0', '1002', '4'],
  ]);
});
