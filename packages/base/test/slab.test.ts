/** Tests that arrays allocated from one slab do not overlap. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { allocateSlabBytes, copyToSlab } from '@torc/base/slab';

test('slab arrays are zeroed, have the requested length and do not overlap', () => {
  const cut: Uint8Array[] = [];
  for (let n = 0; n < 2000; n += 1) {
    const bytes = allocateSlabBytes((n * 37) % 1500);
    assert.equal(bytes.length, (n * 37) % 1500);
    assert.ok(bytes.every((byte) => byte === 0));
    cut.push(bytes.fill(n));
  }
  for (const [n, bytes] of cut.entries())
    assert.ok(
      bytes.every((byte) => byte === (n & 0xff)),
      `array ${n}`,
    );
});

test('copyToSlab copies the range, and later changes to the source do not affect the copy', () => {
  const source = Uint8Array.from({ length: 3000 }, (_, at) => at);
  for (const [start, end] of [
    [0, 0],
    [5, 40],
    [100, 1124],
    [1, 2999],
  ] as const) {
    const copy = copyToSlab(source, start, end);
    const expected = source.slice(start, end);
    source.reverse();
    assert.deepEqual(Uint8Array.from(copy), expected);
    source.reverse();
  }
});
