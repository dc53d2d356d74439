/** Tests glob patterns: they match like the equivalent regular expression, and stay fast with any number of stars. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Glob } from '../src/glob.ts';

const matches = (pattern: string, text: string): boolean => {
  const bytes = Buffer.from(`<${text}>`, 'latin1');
  return new Glob(Buffer.from(pattern, 'latin1')).matches(bytes, 1, bytes.length - 1);
};

test('a glob of *, ? and letters matches the same strings as the equivalent regular expression', async () => {
  const pattern = fc.stringMatching(/^[ab*?]{0,8}$/);
  const text = fc.stringMatching(/^[ab]{0,10}$/);
  await fc.assert(
    fc.property(pattern, text, (glob, subject) => {
      const expression = new RegExp(`^${glob.replaceAll('*', '.*').replaceAll('?', '.')}$`);
      assert.equal(matches(glob, subject), expression.test(subject), `${glob} on ${subject}`);
    }),
    { numRuns: 5000 },
  );
});

test('character classes, ranges, negation and backslash escapes match as in Redis', () => {
  for (const [pattern, text, wanted] of [
    ['h[ae]llo', 'hallo', true],
    ['h[ae]llo', 'hillo', false],
    ['h[^e]llo', 'hallo', true],
    ['h[^e]llo', 'hello', false],
    ['h[a-c]llo', 'hbllo', true],
    ['h[c-a]llo', 'hbllo', true],
    ['h[a-c]llo', 'hdllo', false],
    ['\\*', '*', true],
    ['\\*', 'x', false],
    ['[\\]]', ']', true],
    ['[a', 'a', true],
    ['[', '[', false],
    ['[]', 'a', false],
    ['\\', '\\', true],
    ['*\xff', 'a\xff', true],
    ['', '', true],
    ['*', '', true],
    ['?', '', false],
  ] as const) {
    assert.equal(matches(pattern, text), wanted, `${pattern} on ${text}`);
  }
});

test('a pattern with 50 stars is evaluated without exponential backtracking', () => {
  assert.equal(matches(`${'a*'.repeat(50)}b`, 'a'.repeat(10_000)), false);
  assert.equal(matches(`${'*a'.repeat(50)}*`, 'a'.repeat(10_000)), true);
});

test('a pattern with 60,000 stars fails to match instead of overflowing the stack', () => {
  assert.equal(matches('*a'.repeat(900), 'a'.repeat(60_000)), true);
  assert.equal(matches('*a'.repeat(60_000), 'a'.repeat(60_000)), false);
});

test('the literal prefix ends at the first wildcard that is not escaped', () => {
  for (const [pattern, prefix] of [
    ['a{b}*c', 'a{b}'],
    ['a?', 'a'],
    ['a[b]', 'a'],
    ['*a', ''],
    ['a\\*\\[b*', 'a*[b'],
    ['a\\', 'a\\'],
  ] as const)
    assert.equal(Buffer.from(new Glob(Buffer.from(pattern)).literalPrefix()).toString(), prefix, pattern);
});
