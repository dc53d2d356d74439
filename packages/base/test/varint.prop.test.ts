/** Compares varints of every length with a reference implementation that uses big integers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ByteReader } from '../src/byte-reader.ts';
import { varintBytes, writeVarint } from '../src/varint.ts';

function reference(value: number): number[] {
  const bytes: number[] = [];
  let rest = BigInt(value);
  for (; rest > 127n; rest >>= 7n) bytes.push(Number(rest & 127n) + 128);
  return [...bytes, Number(rest)];
}

function check(value: number): void {
  const bytes = new Uint8Array(12);
  const end = writeVarint(bytes, 2, value);
  assert.deepEqual([...bytes.subarray(2, end)], reference(value));
  assert.equal(new ByteReader('a number', bytes, 2, end).varint(), value);
  if (value < 2 ** 32) assert.equal(varintBytes(value), end - 2);
}

test('varints next to each power of two match the reference encoding and round-trip', () => {
  for (let bits = 0; bits < 53; bits += 1) for (const step of [-1, 0, 1]) check(2 ** bits + step);
  check(Number.MAX_SAFE_INTEGER);
});

test('random varints match the reference encoding and round-trip', async () => {
  await fc.assert(fc.property(fc.oneof(fc.nat(), fc.maxSafeNat()), check), { seed: 1, numRuns: 500 });
});
