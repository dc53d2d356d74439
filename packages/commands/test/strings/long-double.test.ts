/**
 * Compares INCRBYFLOAT arithmetic with results from redis-server 7.0 on x86. The differential test covers many more.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addLongDouble, longDoubleText, parseLongDouble, type LongDouble } from '../../src/strings/long-double.ts';

function number(text: string): LongDouble | 'infinite' | undefined {
  const bytes = Buffer.from(text, 'latin1');
  return parseLongDouble(bytes, 0, bytes.length);
}

function sum(a: string, b: string): string | undefined {
  const total = addLongDouble(number(a) as LongDouble, number(b) as LongDouble);
  return total === undefined ? undefined : longDoubleText(total);
}

test('sums have the same digits as x86 80-bit arithmetic', () => {
  for (const [a, b, wanted] of [
    ['3', '1.1', '4.1'],
    ['0.1', '0.2', '0.3'],
    ['10.5', '-10.5', '0'],
    ['5.0e3', '2.0e2', '5200'],
    ['9007199254740993', '0.5', '9007199254740993.5'],
    ['12345678901234567890', '1', '12345678901234567891'],
    ['18446744073709551615', '1', '18446744073709551616'],
    ['18446744073709551616', '1', '18446744073709551616'],
    ['0', '1e-17', '0.00000000000000001'],
    ['0', '-5e-20', '0'],
    ['0', '0x1p3', '8'],
    ['-.5', '1.', '0.5'],
  ] as const) {
    assert.equal(sum(a, b), wanted, `${a} + ${b}`);
  }
});

test('malformed and out-of-range numbers are rejected, and infinity is recognized', () => {
  for (const text of ['', ' 1', '1 ', 'x', '1x', '--1', '1e', '.', '-', '0x', 'nan', '1e5000', '1e-5000', '1,5']) {
    assert.equal(number(text), undefined, JSON.stringify(text));
  }
  for (const text of ['inf', '-Infinity', '+INF']) assert.equal(number(text), 'infinite');
  assert.equal(sum('1e4932', '1e4932'), undefined);
  assert.equal(number('9'.repeat(6000)), undefined);
  for (const power of ['99999999999', '-99999999999', '-20000', '20000', '9'.repeat(3000)]) {
    assert.equal(number(`0x1p${power}`), undefined, power);
    assert.equal(number(`1e${power}`), undefined, power);
  }
});
