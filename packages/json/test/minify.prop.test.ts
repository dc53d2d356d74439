/** Compares the validator and minifier with `JSON.parse`, and checks the rules of canonical text. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { JsonError, JsonLimitError, MAX_DEPTH, MAX_DOCUMENT_BYTES } from '../src/limits.ts';
import { minify } from '../src/minify.ts';
import { finish, STEP_BYTES } from '../src/steps.ts';
import { quote, unquote } from '../src/strings.ts';
import { bytesOf, minified, stringOf } from './texts.ts';

const SEEDED = { seed: 1, numRuns: 500 };

test('any value keeps its meaning, and its canonical text is a fixed point', async () => {
  const property = fc.property(fc.jsonValue({ stringUnit: 'binary' }), fc.nat(2), (value, indent) => {
    const json = JSON.stringify(value, undefined, indent);
    const canonical = minified(json);
    assert.deepEqual(JSON.parse(canonical), JSON.parse(json));
    assert.equal(minified(canonical), canonical);
  });
  await fc.assert(property, SEEDED);
});

test('a sequence of tokens is accepted exactly if JSON.parse accepts it', async () => {
  const token = fc.constantFrom(
    ...'{ } [ ] , : " "a" "b": \\ \\n \\u00e9 0 1 - . e true nul null é'.split(' '),
    ' ',
    '\n',
  );
  const property = fc.property(fc.array(token, { maxLength: 7 }), (tokens) => {
    const json = tokens.join('');
    let expected: unknown;
    try {
      expected = JSON.parse(json);
    } catch {
      return assert.throws(() => minified(json), JsonError);
    }
    assert.deepEqual(JSON.parse(minified(json)), expected);
  });
  await fc.assert(property, { seed: 1, numRuns: 5000 });
});

test('bytes in a string are accepted exactly if they are UTF-8', async () => {
  const byte = fc.constantFrom(
    0x41,
    0x80,
    0x8f,
    0x90,
    0x9f,
    0xa0,
    0xbf,
    0xc1,
    0xc2,
    0xe0,
    0xed,
    0xef,
    0xf0,
    0xf4,
    0xf5,
  );
  const property = fc.property(fc.array(byte, { maxLength: 4 }), (content) => {
    const json = Uint8Array.of(0x22, ...content, 0x22);
    if (stringOf(json).includes('\ufffd')) assert.throws(() => finish(minify(json)), /invalid UTF-8/);
    else assert.deepEqual(finish(minify(json)).bytes, json);
  });
  await fc.assert(property, { seed: 1, numRuns: 3000 });
});

test('a string has one canonical form, however it was escaped and wherever a step ends', async () => {
  const property = fc.property(fc.string({ unit: 'binary' }), fc.nat(16), (tail, shift) => {
    const content = 'x'.repeat(STEP_BYTES - shift) + tail + '\n"\\\u0001';
    const canonical = JSON.stringify(content);
    const escaped = canonical.replaceAll(/[^ -~]/g, (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
    assert.equal(minified(escaped), canonical);
    assert.equal(stringOf(finish(quote(bytesOf(content)))), canonical);
    assert.equal(stringOf(finish(unquote(bytesOf(canonical)))), content);
  });
  await fc.assert(property, { seed: 1, numRuns: 100 });
});

test('a decimal has the same canonical form with and without an exponent', async () => {
  const property = fc.property(fc.stringMatching(/^-?(0|[1-9]\d{0,9})\.0{0,6}\d{1,9}$/), (decimal) => {
    assert.equal(minified(decimal), minified(`${decimal}e0`));
  });
  await fc.assert(property, SEEDED);
});

test('integers keep 64 bits, and doubles stay doubles', () => {
  assert.equal(
    minified('[18446744073709551615, -9223372036854775808, 18446744073709551616, 1.0, 1.50, 1E2, -0, 1e15, 0.000001]'),
    '[18446744073709551615,-9223372036854775808,1.8446744073709552e19,1.0,1.5,100.0,-0.0,1000000000000000.0,1e-6]',
  );
});

test('members keep their order, and a repeated name keeps its first position and its last value', () => {
  assert.equal(minified('[{"2":1,"1":{"a":1,"\\u0061":[]},"2":3},4]'), '[{"2":3,"1":{"a":[]}},4]');
});

test('input that cannot be stored is refused with its position or its limit', () => {
  assert.throws(() => minified('{"a":1,}'), /at byte 7: expected a name/);
  assert.throws(() => minified('"\\ud800"'), /surrogate/);
  assert.throws(() => minified('1e999'), /out of range/);
  assert.throws(() => minified('1'.repeat(5000)), JsonLimitError);
  const nested = (depth: number): Uint8Array => bytesOf('['.repeat(depth) + ']'.repeat(depth));
  assert.equal(finish(minify(nested(MAX_DEPTH))).depth, MAX_DEPTH);
  assert.throws(() => finish(minify(nested(MAX_DEPTH + 1))), JsonLimitError);
  assert.throws(() => minified(`"${'x'.repeat(MAX_DOCUMENT_BYTES - 1)}"`), JsonLimitError);
});
