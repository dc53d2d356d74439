/** Tests the index of a write set's page changes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { PendingPageWrites } from '../../src/store/collections/pending-page-writes.ts';

const COUNT = 500;

test('finding a page takes constant time when many collections change pages with the same number', () => {
  let stampReads = 0;
  const idOf = (n: number): CollectionId => ({
    position: 0,
    actor: 1,
    get stamp(): number {
      stampReads += 1;
      return 1_800_000_000_000_000 + 1000 * n;
    },
  });
  const pages = new PendingPageWrites();
  for (let n = 0; n < COUNT; n += 1) pages.add(0, idOf(n), 1, undefined, 100, n);
  pages.truncate(COUNT / 2);
  for (let n = 0; n < COUNT; n += 1) assert.equal(pages.find(idOf(n), 1)?.savepoint, n < COUNT / 2 ? n : undefined);
  assert.ok(stampReads < 10 * COUNT, `${stampReads} reads of an id`);
});
