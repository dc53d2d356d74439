/**
 * Tests SCAN cursors. They are below 2^53, and resume at the exact key while the node remembers them. A forgotten
 * cursor never skips keys.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ScanCursors } from '../../src/keys/scan-cursors.ts';

const key = (n: number): Uint8Array => Buffer.from(`key ${n}`);
const POSITION = 0xffff_fffe;

test('a SCAN cursor that encodes only a key hash resumes at that hash without any server-side state', () => {
  const cursors = new ScanCursors(1);
  for (const position of [1, 2 ** 31, 0xffff_ffff]) {
    const cursor = cursors.atPosition(position);
    assert.ok(cursor > 0 && cursor < 2 ** 53);
    assert.deepEqual(new ScanCursors(9).start(0, cursor), { position });
  }
});

test('a SCAN cursor resumes after the last key returned, but ignores that key if used in another database', () => {
  const cursors = new ScanCursors(1);
  const cursor = cursors.atPlace(3, { position: POSITION, key: key(1) });
  assert.ok(Number.isSafeInteger(cursor) && cursor > 0);
  assert.deepEqual(cursors.start(3, cursor), { position: POSITION, behind: key(1) });
  assert.deepEqual(cursors.start(4, cursor), { position: POSITION });
});

test('a SCAN cursor whose saved key was evicted or lost in a restart resumes at the first key with that hash', () => {
  for (const [count, bytes] of [
    [20_000, 10],
    [200, 64 * 1024],
  ] as const) {
    const cursors = new ScanCursors(1);
    const first = cursors.atPlace(0, { position: POSITION, key: key(0) });
    let last = 0;
    for (let n = 0; n < count; n += 1) last = cursors.atPlace(0, { position: POSITION, key: new Uint8Array(bytes) });
    assert.deepEqual(cursors.start(0, first), { position: POSITION });
    assert.equal(cursors.start(0, last)?.behind?.length, bytes);
    assert.deepEqual(new ScanCursors(2).start(0, last), { position: POSITION });
  }
});

test('a SCAN cursor issued before a restart does not resume at the key saved for a cursor issued after it', () => {
  const before = new ScanCursors(4).atPlace(0, { position: POSITION, key: key(0) });
  const now = new ScanCursors(5);
  for (let n = 0; n < 1000; n += 1) now.atPlace(0, { position: POSITION, key: key(n) });
  assert.deepEqual(now.start(0, before), { position: POSITION });
});

test('cursors still resume at the right key after their id counter wraps around', () => {
  const cursors = new ScanCursors(15);
  for (let n = 0; n < 300_000; n += 1) {
    const cursor = cursors.atPlace(0, { position: POSITION, key: key(n) });
    assert.ok(cursor < 2 ** 53 && cursor % 2 ** 21 !== 0);
    assert.deepEqual(cursors.start(0, cursor)?.behind, key(n));
  }
});

test('a paused scan keeps its place while another scan of the same hash tag wraps the counter', () => {
  const cursors = new ScanCursors(1);
  const paused = cursors.atPlace(0, { position: POSITION, key: key(0) });
  for (let n = 1; n < 140_000; n += 1) cursors.start(0, cursors.atPlace(0, { position: POSITION, key: key(n) }));
  assert.deepEqual(cursors.start(0, paused)?.behind, key(0));
});

test('a SCAN cursor of 2^53 or more ends the scan, and a small one that was never issued restarts it', () => {
  const cursors = new ScanCursors(1);
  for (const cursor of [2 ** 53, 2 ** 60, 2 ** 64]) assert.equal(cursors.start(0, cursor), undefined);
  assert.deepEqual(cursors.start(0, 12_345), { position: 0 });
  assert.deepEqual(cursors.start(0, 0), { position: 0 });
});
