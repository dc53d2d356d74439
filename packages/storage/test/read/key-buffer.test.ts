import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CURSOR_AT_ENTRY } from '../../src/cursor.ts';
import { KeyBuffer } from '../../src/read/key-buffer.ts';
import { MergeCursor } from '../../src/read/merge-cursor.ts';
import { ALWAYS_NEEDS_DISK, entryAt, FlakyCursor, retryWithBlocks } from './flaky-cursor.ts';

test('a key buffer holds a copy of a key of any length', () => {
  const kept = new KeyBuffer();
  for (const length of [0, 1, 63, 64, 65, 200, 64 * 1024, 3]) {
    const key = new Uint8Array(length + 2).fill(length);
    kept.set(key, 1, length + 1);
    assert.ok(kept.equals(key, 1, length + 1));
    assert.ok(!kept.equals(key, 0, length + 2));
  }
  kept.set(Uint8Array.of(1, 2, 3), 0, 3);
  kept.set(kept.bytes, 1, 3);
  assert.deepEqual(kept.bytes.subarray(0, kept.end), Uint8Array.of(2, 3));
});

test('a merge cursor seeks correctly among keys of 64 KiB', () => {
  const entries = [1, 2, 3].map((last) => {
    const key = new Uint8Array(64 * 1024).fill(7);
    key[key.length - 1] = last;
    return { key, record: new Uint8Array(40) };
  });
  const cursor = new MergeCursor([new FlakyCursor(entries, ALWAYS_NEEDS_DISK)]);
  retryWithBlocks(cursor, () => cursor.seek(new Uint8Array(0), 0, 0));
  for (const at of [2, 0, 1]) {
    const { key } = entries[at] ?? assert.fail();
    assert.equal(
      retryWithBlocks(cursor, () => cursor.seek(key, 0, key.length)),
      CURSOR_AT_ENTRY,
    );
    assert.deepEqual(entryAt(cursor), entries[at]);
  }
});
