/** Tests the short cursors of SCAN against a model of the readers. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ringPositionOf } from '@torc/base/position';
import { type KeysPage, ScanPageBuilder } from '../../src/keys/scan-page-builder.ts';

/** Lists keys by their full cursors. */
type Reader = (cursor: number, count: number) => KeysPage;

function readerOf(names: readonly string[], positionOf = (key: Buffer) => ringPositionOf(key, 0, key.length)): Reader {
  const entries = names
    .map((name) => Buffer.from(name))
    .map((key, place) => ({ key, cursor: positionOf(key) * 2 ** 21 + place }))
    .sort((a, b) => a.cursor - b.cursor);
  return (from, count) => {
    const at = entries.findIndex(({ cursor }) => cursor >= from);
    if (at < 0) return { cursor: 0, keys: [] };
    return { cursor: entries[at + count]?.cursor ?? 0, keys: entries.slice(at, at + count).map(({ key }) => key) };
  };
}

function pageOf(read: Reader, cursor: number, count: number): KeysPage {
  const builder = new ScanPageBuilder(cursor, count, { mayBeShort: true });
  let page: KeysPage | undefined;
  while (page === undefined) page = builder.add(read(builder.cursor, builder.count));
  return page;
}

function scanAll(next: (cursor: number, page: number) => KeysPage): KeysPage[] {
  const pages: KeysPage[] = [];
  do pages.push(next(pages.at(-1)?.cursor ?? 0, pages.length));
  while (pages.at(-1)?.cursor !== 0 && pages.length < 10_000);
  return pages;
}

const namesOf = (prefix: string, count: number): string[] => Array.from({ length: count }, (_, n) => `${prefix}${n}`);
const namesIn = (pages: KeysPage[]): string[] => pages.flatMap(({ keys }) => keys.map(String)).sort();

test('every key is returned once with short cursors, even if cells have several', () => {
  const names = [...namesOf('key', 2000), ...namesOf('{a}', 2), ...namesOf('{b}', 4000)].sort();
  const read = readerOf(names);
  for (const count of [1, 10, 1000]) {
    const pages = scanAll((cursor) => pageOf(read, cursor, count));
    assert.deepEqual(namesIn(pages), names);
    assert.ok(pages.every(({ cursor }) => cursor < 2 ** 21));
  }
});

test('a very large hash tag is returned in pages of the requested size', () => {
  const names = [...namesOf('key', 500), ...namesOf('{tag}', 5000)].sort();
  const read = readerOf(names);
  const pages = scanAll((cursor) => pageOf(read, cursor, 100));
  assert.deepEqual(namesIn(pages), names);
  assert.ok(pages.every(({ keys }) => keys.length <= 102));
});

test('a full cursor within position 0 is never mistaken for a short one', () => {
  const names = namesOf('key', 5000).sort();
  const read = readerOf(names, () => 0);
  assert.deepEqual(namesIn(scanAll((cursor) => pageOf(read, cursor, 33))), names);
});
