/** Tests that the remembered address of a page is never used for another page, or after it has become outdated. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { CollectionId } from '@torc/collections/pages/page-store';
import { ChunkPool } from '@torc/storage/memtable/chunk-pool';
import { Memtable } from '@torc/storage/memtable/memtable';
import { PageKey } from '../../src/store/collections/page-key.ts';
import { PageLookupCache } from '../../src/store/collections/page-lookup-cache.ts';

type Page = readonly [db: number, id: CollectionId, number: number];

const ID: CollectionId = { position: 0xf0000001, actor: 0xe0000002, stamp: 1_800_000_000_000_000 };
const PAGE: Page = [0, ID, 1];

/** Adds an entry for the page, and returns its address. */
function write(memtable: Memtable, page: Page, batch = 1): number {
  const key = new PageKey().aim(...page);
  const found = memtable.find(key);
  const ref = memtable.stage(key, found, 64, batch, false);
  memtable.publish(ref, key, found, batch);
  return ref;
}

test('pages that share a slot and differ in one part of their key are told apart', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const cache = new PageLookupCache(new PageKey());
  const ref = write(memtable, PAGE);
  const others: Page[] = [
    [1, ID, 1],
    [0, { ...ID, position: 1 }, 1],
    [0, { ...ID, actor: 1 }, 1],
    [0, { ...ID, stamp: ID.stamp + 2 ** 20 }, 1],
    [0, { ...ID, stamp: ID.stamp + 2 ** 32 }, 1],
    [0, ID, 1 + 2 ** 20],
    [0, ID, 1 + 2 ** 32],
  ];
  for (const other of others)
    assert.deepEqual([cache.find(memtable, ...PAGE), cache.find(memtable, ...other)], [ref, 0]);
});

test('the newest entry of a page is found after a replacement, a rollback and a change of memtable', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const cache = new PageLookupCache(new PageKey());
  const first = write(memtable, PAGE);
  assert.equal(cache.find(memtable, ...PAGE), first);
  const second = write(memtable, PAGE, 2);
  assert.equal(cache.find(memtable, ...PAGE), second);
  memtable.undoBatch(2);
  assert.equal(cache.find(memtable, ...PAGE), first);
  assert.equal(cache.find(new Memtable(1, 2, new ChunkPool()), ...PAGE), 0);
});

test('a page that was found before is found again without building its key', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const key = new PageKey();
  const cache = new PageLookupCache(key);
  const ref = write(memtable, PAGE);
  cache.find(memtable, ...PAGE);
  key.aim = () => assert.fail('the key was built');
  assert.equal(cache.find(memtable, ...PAGE), ref);
});
