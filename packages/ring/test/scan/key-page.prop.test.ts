/** Tests that the pages of a large hash tag return every key once, and are collected in bounded memory. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { END_CURSOR, isLocalCursor, pageBoundaryOf } from '@torc/node/store/scan-cursor';
import { KeyPage } from '../../src/scan/key-page.ts';

/** Cursors often come from a small range, so that several keys share one. */
const cursors = fc.array(fc.oneof(fc.nat(30), fc.nat()), { maxLength: 200, size: 'max' });

test('a scan page omits no key, and exceeds its size limits only if all its keys share one page boundary', async () => {
  await fc.assert(
    fc.property(cursors, fc.integer({ min: 1, max: 40 }), fc.integer({ min: 1, max: 400 }), (all, keys, bytes) => {
      const entries = all.map((cursor, n) => ({ cursor, key: Buffer.from(`key ${n}`) }));
      for (let from = 0; from < END_CURSOR;) {
        const page = new KeyPage(keys, bytes);
        for (const { cursor, key } of entries) if (cursor >= from && cursor < page.next) page.add(cursor, key);
        const shown = page.finish();
        const wanted = entries.filter(({ cursor }) => cursor >= from && cursor < page.next);
        assert.deepEqual(
          shown,
          wanted.map(({ key }) => key),
        );
        const isOneCursor = new Set(wanted.map(({ cursor }) => pageBoundaryOf(cursor))).size === 1;
        assert.ok(isOneCursor || (shown.length <= keys && Buffer.concat(shown).length <= bytes));
        assert.ok(page.next > from && !isLocalCursor(page.next));
        from = page.next;
      }
    }),
  );
});

test('a scan page holds at most twice its key limit while it is being collected', () => {
  const page = new KeyPage(10, 1 << 20);
  for (let cursor = 5000; cursor > 0; cursor -= 1) {
    page.add(4 * cursor, Buffer.from(`${cursor}`));
    assert.ok(page.length <= 20);
  }
  assert.equal(page.finish().length, 10);
});
