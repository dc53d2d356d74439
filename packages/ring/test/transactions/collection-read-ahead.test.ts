/** The limits of the read-ahead across collections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamagedCollectionError } from '@torc/collections/pages/damaged-collection-error';
import type { AcquiredPages } from '../../src/transactions/acquired-pages.ts';
import { CollectionReadAhead } from '../../src/transactions/collection-read-ahead.ts';

function collections(count: number, lacksFirstPages = true): AcquiredPages[] {
  return Array.from({ length: count }, () => ({ lacksFirstPages }) as AcquiredPages);
}

/** Returns a function that runs one round. It takes and returns indexes into `all`. */
function chooserOf(all: readonly AcquiredPages[]): (...missing: number[]) => number[] {
  const readAhead = new CollectionReadAhead();
  for (const collection of all) readAhead.add(collection);
  return (...missing) =>
    readAhead.choose(new Set(all.filter((_, at) => missing.includes(at)))).map((one) => all.indexOf(one));
}

test('read-ahead starts after misses in two collections, and skips rounds without a miss', () => {
  const choose = chooserOf(collections(4));
  assert.deepEqual([choose(0), choose(0), choose(1), choose()], [[], [], [2, 3], []]);
});

test('a round chooses at most 31 collections, and a collection is chosen at most four times', () => {
  const choose = chooserOf(collections(2 + 31 + 1));
  const first = Array.from({ length: 31 }, (_, at) => 2 + at);
  for (let round = 0; round < 4; round += 1) assert.deepEqual(choose(0, 1), first);
  assert.deepEqual(choose(0), [33]);
});

test('a round examines at most 256 collections, and the next round continues', () => {
  const choose = chooserOf([...collections(2 + 255, false), ...collections(2)]);
  assert.deepEqual([choose(0, 1), choose(0)], [[257], [257, 258]]);
});

test('a damaged collection is skipped', () => {
  const damaged = {
    get lacksFirstPages(): boolean {
      throw new DamagedCollectionError('invalid page');
    },
  } as AcquiredPages;
  assert.deepEqual(chooserOf([...collections(2), damaged, ...collections(1)])(0, 1), [3]);
});
