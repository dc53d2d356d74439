/** Tests the buffer pool: it reuses buffers, gives each to one owner at a time, and keeps no more than its limit. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BufferPool } from '../src/buffer-pool.ts';

const KIB = 1024;

test('take returns a buffer of at least the requested size and less than twice that size', () => {
  const pool = new BufferPool(1024 * KIB);
  pool.give(new Uint8Array(8 * KIB + 1));
  pool.give(new Uint8Array(300 * KIB));
  for (const minBytes of [1, 8 * KIB - 1, 8 * KIB, 8 * KIB + 1, 512 * KIB, 512 * KIB + 1, 9 * KIB, 100]) {
    const buffer = pool.take(minBytes);
    assert.ok(buffer.length >= minBytes && buffer.length < 2 * minBytes, `${buffer.length} for ${minBytes}`);
    pool.give(buffer);
  }
});

test('the pool reuses each returned buffer once, and keeps no more than its byte limit', () => {
  const pool = new BufferPool(128 * KIB);
  const take = (): Uint8Array[] => Array.from({ length: 3 }, () => pool.take(64 * KIB));
  let held = take();
  for (let round = 0; round < 2; round += 1) {
    for (const buffer of held) pool.give(buffer);
    const next = take();
    assert.equal(new Set([...held, ...next]).size, 4);
    assert.equal(new Set(next).size, 3);
    held = next;
  }
});
