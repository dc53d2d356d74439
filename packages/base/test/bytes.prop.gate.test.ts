/** Compares the optimized functions on bytes with simple ones, at any offset and length. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  copyBytes,
  copyBetweenDataViews,
  latin1Text,
  dataViewOf,
  matchesBytes,
  moveBytes,
  writeDigits,
} from '../src/bytes.ts';

const SIDE_BYTES = 70_000;

test('copyBetweenDataViews gives the same result as copyBytes, between shared and unshared memory', async () => {
  const place = fc.nat(40);
  await fc.assert(
    fc.property(
      fc.oneof(fc.nat(300), fc.integer({ min: 65_500, max: 65_600 })),
      place,
      place,
      fc.boolean(),
      fc.boolean(),
      (length, start, at, isShared, isFromShared) => {
        const from = new Uint8Array(isFromShared ? new SharedArrayBuffer(SIDE_BYTES) : new ArrayBuffer(SIDE_BYTES));
        for (let i = 0; i < SIDE_BYTES; i += 1) from[i] = (i * 7 + length) % 251;
        const memory = isShared ? new SharedArrayBuffer(SIDE_BYTES + 8) : new ArrayBuffer(SIDE_BYTES + 8);
        const into = new Uint8Array(memory, 8).fill(0xee);
        const expected = new Uint8Array(SIDE_BYTES).fill(0xee);
        copyBytes(from, start, start + length, expected, at);
        copyBetweenDataViews(dataViewOf(from), start, start + length, dataViewOf(into), at);
        assert.deepEqual(Uint8Array.from(into), expected);
      },
    ),
  );
});

test('matchesBytes notices a change of any byte in its range, and of none outside it', () => {
  const stored = Uint8Array.from({ length: 20 }, (_, i) => 250 - 7 * i);
  for (let length = 0; length <= 13; length += 1) {
    for (let changed = 0; changed < 17; changed += 1) {
      const bytes = stored.slice(3);
      bytes[changed] = (bytes[changed] as number) ^ 0x80;
      const isOutside = changed < 2 || changed >= 2 + length;
      assert.equal(matchesBytes(dataViewOf(stored), 5, bytes, 2, 2 + length), isOutside, `${changed} of ${length}`);
    }
  }
});

test('moveBytes gives the same result as copyWithin, for overlapping ranges in both directions', () => {
  const original = Uint8Array.from({ length: 400 }, (_, i) => i % 251);
  const bytes = new Uint8Array(new SharedArrayBuffer(original.length));
  for (const length of [0, 1, 15, 16, 17, 32, 47, 256, 257, 300]) {
    for (let to = 20; to <= 60; to += 1) {
      bytes.set(original);
      moveBytes(bytes, dataViewOf(bytes), to, 40, 40 + length);
      assert.deepEqual(bytes.slice(), original.slice().copyWithin(to, 40, 40 + length), `${length} bytes to ${to}`);
    }
  }
});

test('copyBetweenDataViews copies exactly the given range at every short length', () => {
  const from = Uint8Array.from({ length: 40 }, (_, i) => i + 1);
  for (let length = 0; length <= 33; length += 1) {
    const [into, expected] = [new Uint8Array(40), new Uint8Array(40)];
    expected.set(from.subarray(3, 3 + length), 5);
    copyBetweenDataViews(dataViewOf(from), 3, 3 + length, dataViewOf(into), 5);
    assert.deepEqual(into, expected);
  }
});

test('latin1Text decodes a range of any length as Buffer does', () => {
  const bytes = Uint8Array.from({ length: 20_000 }, (_, at) => (at * 7) % 251);
  for (const length of [0, 1, 63, 64, 65, 128, 1024, 1025, 8192, 8193, 30_000]) {
    for (const start of [0, 3, 19_990]) {
      assert.equal(
        latin1Text(bytes, start, start + length),
        Buffer.from(bytes).toString('latin1', start, start + length),
      );
    }
  }
});

test('writeDigits writes a safe integer as String does, and touches no other byte', async () => {
  const nearPower = fc.tuple(fc.nat(15), fc.integer({ min: -1, max: 1 })).map(([power, step]) => 10 ** power + step);
  const nearBillions = fc.tuple(fc.nat(9_007_198), fc.nat(1)).map(([high, step]) => (high + 1) * 1e9 - step);
  await fc.assert(
    fc.property(fc.oneof(fc.nat(), fc.maxSafeNat(), nearPower, nearBillions), (value) => {
      const bytes = Buffer.alloc(20, '.');
      assert.equal(writeDigits(bytes, 2, value), 2 + String(value).length);
      assert.equal(bytes.toString(), `..${value}`.padEnd(20, '.'));
    }),
    { seed: 1, numRuns: 2000 },
  );
});
