/** Compares 64-bit integers with bigints: the same input is accepted, sums are equal, and nothing is rounded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { addInt64, clampToSafeInteger, INT64_MAX, INT64_MIN, parseInt64 } from '../../src/values/int64.ts';

const bytesOf = (text: string): Uint8Array => Buffer.from(`<${text}>`, 'latin1');
const parse = (text: string): number | bigint | undefined => {
  const bytes = bytesOf(text);
  return parseInt64(bytes, 1, bytes.length - 1);
};

const any64 = fc.oneof(
  fc.bigInt({ min: INT64_MIN, max: INT64_MAX }),
  fc.bigInt({ min: -(10n ** 16n), max: 10n ** 16n }),
);

test('every 64-bit integer in canonical form is parsed exactly', async () => {
  await fc.assert(
    fc.property(any64, (value) => {
      const parsed = parse(value.toString());
      assert.equal(BigInt(parsed as number | bigint), value);
      assert.ok(typeof parsed === 'bigint' || Number.isSafeInteger(parsed));
    }),
  );
});

test('non-canonical and out-of-range text is rejected', async () => {
  const near = fc.stringMatching(/^[-+ 0-9a-fx.]{0,21}$/);
  await fc.assert(
    fc.property(near, (text) => {
      const is64 = /^(0|-?[1-9]\d*)$/.test(text) && BigInt(text) <= INT64_MAX && BigInt(text) >= INT64_MIN;
      assert.equal(parse(text) !== undefined, is64, JSON.stringify(text));
    }),
    { numRuns: 2000 },
  );
  for (const text of ['', '-', '00', '-0', '+1', ' 1', '1 ', '9223372036854775808', '-9223372036854775809']) {
    assert.equal(parse(text), undefined, text);
  }
});

test('addition is exact, and returns undefined on overflow', async () => {
  await fc.assert(
    fc.property(any64, any64, (a, b) => {
      const sum = addInt64(parse(a.toString()) as bigint, parse(b.toString()) as bigint);
      const right = a + b;
      if (right > INT64_MAX || right < INT64_MIN) assert.equal(sum, undefined);
      else assert.equal(BigInt(sum as number | bigint), right);
    }),
  );
});

test('clampToSafeInteger clamps to the range of safe integers', () => {
  assert.equal(clampToSafeInteger(INT64_MAX), Number.MAX_SAFE_INTEGER);
  assert.equal(clampToSafeInteger(INT64_MIN), -Number.MAX_SAFE_INTEGER);
  assert.equal(clampToSafeInteger(1_000_000_000_000_000n), 1e15);
  assert.equal(clampToSafeInteger(-7), -7);
});
