/** Compares trees and field maps with arrays and maps, over seeded random edits. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { SimRandom } from '@torc/sim/random';
import type { Collection } from '../src/collection.ts';
import { FieldValueMap } from '../src/field-value-map.ts';
import { DamagedCollectionError } from '../src/pages/damaged-collection-error.ts';
import { EMPTY_SPAN, ByteSpan } from '../src/pages/span.ts';
import {
  DEFAULT_TREE_SIZE_LIMITS,
  TINY_TREE_SIZE_LIMITS_FOR_TESTS,
  type TreeSizeLimits,
} from '../src/pages/tree-size-limits.ts';
import { EditQueue } from '../src/tree/edit-queue.ts';
import type { Tree } from '../src/tree/tree.ts';
import { pushElements } from '../src/types/list.ts';
import { MemoryStore } from './memory-store.ts';

type Entry = readonly [key: string, value: string];

const SEEDS = Number(process.env['TORC_TREE_SEEDS'] ?? 3);
const span = (text: string): ByteSpan => ByteSpan.of(latin1Bytes(text));
const text = ({ bytes, start, end }: ByteSpan): string => latin1Text(bytes, start, end);

/** Short keys, keys that differ only in zero bytes, and keys that share more bytes than a separator holds. */
function drawKey(random: SimRandom): string {
  const stem = ['', '', 'field:', '\0\0\0', 'x'.repeat(126), 'y'.repeat(600)][random.below(6)] as string;
  return stem + String(random.below(120)).slice(0, random.below(4)) + '\0'.repeat(random.below(2));
}

function drawValue(random: SimRandom): string {
  return String(random.below(1000)).repeat([0, 1, 1, 1, 1, 10, 10, 250][random.below(8)] as number);
}

function entriesOf(tree: Tree): Entry[] {
  const cursor = tree.cursor();
  const forwards: Entry[] = [];
  for (let more = cursor.seekRank(0); more; more = cursor.next())
    forwards.push([text(cursor.key()), text(cursor.value())]);
  const backwards: Entry[] = [];
  while (cursor.previous()) backwards.push([text(cursor.key()), text(cursor.value())]);
  assert.deepEqual(backwards.reverse(), forwards);
  // Jumps of every distance, so that any number of levels is shared with the previous position.
  for (let step = 1, rank = 0; step < 4 * forwards.length; step *= 2) {
    rank = (rank + step) % forwards.length;
    cursor.moveToRank(rank);
    assert.deepEqual([cursor.rank(), text(cursor.key()), text(cursor.value())], [rank, ...(forwards[rank] as Entry)]);
  }
  return forwards;
}

/** One cursor looks for present and absent keys, which often lie in the leaf of the previous one. */
function assertNearbySeeks(tree: Tree, model: readonly Entry[], random: SimRandom): void {
  const keys = model.map(([key]) => key);
  const sought = [...keys, ...keys.map(() => drawKey(random))].sort();
  const cursor = tree.cursor();
  for (const key of [...sought, ...sought.toReversed()]) {
    const rank = keys.filter((other) => other < key).length;
    assert.deepEqual([cursor.find(span(key)), cursor.rank()], [keys[rank] === key, rank]);
    if (random.below(4) === 0) cursor.next();
  }
}

function editSorted(collection: Collection, model: Entry[], random: SimRandom, grows: boolean): void {
  const tree = collection.tree(0);
  const key = !grows && model.length > 0 ? (model[random.below(model.length)] as Entry)[0] : drawKey(random);
  const rank = model.filter(([other]) => other < key).length;
  const isPresent = model[rank]?.[0] === key;
  const cursor = tree.cursor();
  assert.equal(cursor.seek(span(key)), rank < model.length);
  assert.deepEqual([cursor.rank(), tree.rankOf(span(key))], [rank, rank]);
  // The cursor must survive an edit of the other tree.
  collection.tree(1).insertAt(0, EMPTY_SPAN, span('other'));
  if (rank < model.length) assert.equal(text(cursor.key()), model[rank]?.[0]);
  collection.tree(1).removeRange(0, 1);
  if (random.below(4) < (grows ? 3 : 1)) {
    const value = drawValue(random);
    assert.equal(tree.put(span(key), span(value)), !isPresent);
    model.splice(rank, isPresent ? 1 : 0, [key, value]);
  } else {
    assert.equal(tree.delete(span(key)), isPresent);
    model.splice(rank, isPresent ? 1 : 0);
  }
}

function editThroughQueue(collection: Collection, model: Entry[], random: SimRandom, grows: boolean): void {
  const queue = new EditQueue(collection.tree(0));
  const entries = new Map(model);
  const first = random.below(model.length + 1);
  for (let n = 0, count = random.below(4) === 0 ? random.below(100) : 3; n < count; n += 1) {
    const key = (random.below(grows ? 4 : 1) === 0 ? model[first + n]?.[0] : undefined) ?? drawKey(random);
    if (random.below(8) < (grows ? 7 : 1)) {
      const value = drawValue(random);
      queue.put(span(key), span(value));
      entries.set(key, value);
    } else {
      queue.delete(span(key));
      entries.delete(key);
    }
  }
  queue.flush();
  model.splice(0, model.length, ...[...entries].sort(([a], [b]) => (a < b ? -1 : 1)));
}

function editList(collection: Collection, model: Entry[], random: SimRandom, grows: boolean): void {
  const tree = collection.tree(0);
  const rank = [0, model.length, random.below(model.length + 1)][random.below(3)] as number;
  const value = drawValue(random);
  if (grows && random.below(20) === 0) {
    const values = Array.from({ length: random.below(60) }, () => drawValue(random));
    pushElements(collection, rank === 0 ? 'left' : 'right', values.map(span));
    for (const one of values) model.splice(rank === 0 ? 0 : model.length, 0, ['', one]);
    return;
  }
  if (model.length === 0 || random.below(5) < (grows ? 4 : 1)) {
    tree.insertAt(rank, EMPTY_SPAN, span(value));
    model.splice(rank, 0, ['', value]);
    return;
  }
  const at = Math.min(rank, model.length - 1);
  const cursor = tree.cursor();
  cursor.seekRank(at);
  assert.deepEqual([cursor.rank(), text(cursor.value())], [at, model[at]?.[1]]);
  const replaces = random.below(4) === 0;
  if (replaces) cursor.replace(span(value));
  else cursor.remove();
  model.splice(at, 1, ...(replaces ? [['', value] as const] : []));
}

function compareWithArray(sizes: TreeSizeLimits, seed: number, edit: typeof editList): void {
  const random = new SimRandom(seed);
  const store = new MemoryStore({ ...sizes, directRemovals: 6 });
  let model: Entry[] = [];
  for (let step = 0; step < 400; step += 1) {
    const next = [...model];
    const collection = store.open();
    for (let edits = 1 + random.below(5); edits > 0; edits -= 1) edit(collection, next, random, step % 200 < 120);
    if (random.below(50) === 0) {
      const first = random.below(next.length + 1);
      const count = random.below(next.length - first + 1);
      collection.trim(0, first, count);
      next.splice(first, count);
    }
    if (collection.hasDetached && random.below(2) === 0) collection.freeDetached();
    if (random.below(10) === 0) store.drop();
    else model = next;
    store.apply();
    if (step % 20 !== 0) continue;
    store.check();
    assert.deepEqual(entriesOf(store.open().tree(0)), model, `seed ${seed}, step ${step}`);
    if (edit !== editList) assertNearbySeeks(store.open().tree(0), model, random);
  }
  store.run((collection) => {
    collection.trim(0, 0, model.length);
    while (collection.hasDetached) collection.freeDetached();
    collection.setField(0, EMPTY_SPAN);
    collection.releaseIfEmpty();
  });
  assert.equal(store.pages.size, 0);
}

function compareWithMap(sizes: TreeSizeLimits, seed: number): void {
  const random = new SimRandom(seed);
  const store = new MemoryStore(sizes);
  const model = new Map<string, string>();
  for (let step = 0; step < 500; step += 1) {
    const [field, value] = step < 30 ? [`f${random.below(9)}`, `${step}`] : [drawKey(random), drawValue(random)];
    store.run((collection) => {
      const map = new FieldValueMap(collection.tree(0));
      const found = map.get(span(field));
      assert.equal(found && text(found), model.get(field));
      if (random.below(3) === 0) return assert.equal(map.delete(span(field)), model.delete(field));
      assert.equal(map.set(span(field), span(value)), !model.has(field));
      model.set(field, value);
    });
    if (step % 25 !== 0) continue;
    store.check();
    const collection = store.open();
    const map = new FieldValueMap(collection.tree(0));
    const scanned: Entry[] = [];
    let from = 0;
    do from = map.scan(from, 7, () => scanned.push([text(map.field()), text(map.value())]));
    while (from !== 0);
    if (collection.head.isHashed) assert.deepEqual([scanned.length, new Map(scanned)], [model.size, model]);
    else assert.deepEqual(scanned, [...model]);
  }
}

describe('tree', () => {
  for (const [name, sizes] of Object.entries({
    tiny: TINY_TREE_SIZE_LIMITS_FOR_TESTS,
    default: DEFAULT_TREE_SIZE_LIMITS,
  })) {
    test(`a sorted tree with ${name} pages behaves like a sorted array`, () => {
      for (let seed = 1; seed <= SEEDS; seed += 1) compareWithArray(sizes, seed, editSorted);
    });
    test(`queued edits of a sorted tree with ${name} pages take effect as if made in order`, () => {
      for (let seed = 1; seed <= SEEDS; seed += 1) compareWithArray(sizes, seed, editThroughQueue);
    });
    test(`a tree indexed by position, with ${name} pages, matches an array under random edits`, () => {
      for (let seed = 1; seed <= SEEDS; seed += 1) compareWithArray(sizes, seed, editList);
    });
    test(`a field map with ${name} pages behaves like a map`, () => {
      for (let seed = 1; seed <= SEEDS; seed += 1) compareWithMap(sizes, seed);
    });
  }

  test('valuesFill counts the bytes of inline and overflowing values across leaves', () => {
    const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS);
    const sizes = Array.from({ length: 30 }, (_, n) => (n % 7 === 3 ? 100 : n % 5));
    const tree = store.open().tree(0);
    for (const [rank, size] of sizes.entries()) tree.insertAt(rank, span(`key${10 + rank}`), span('v'.repeat(size)));
    const cursor = tree.cursor();
    for (let first = 0; first < sizes.length; first += 1) {
      for (let count = 1; first + count <= sizes.length; count += 1) {
        const sum = sizes.slice(first, first + count).reduce((a, b) => a + b);
        const fills = (minBytes: number): boolean => cursor.seekRank(first) && cursor.valuesFill(count, minBytes);
        assert.deepEqual([fills(sum), fills(sum + 1)], [true, false], `${count} entries from rank ${first}`);
      }
    }
  });

  test('removing almost all of 30,000 elements as one range reads under an eighth of the pages', () => {
    const store = new MemoryStore(DEFAULT_TREE_SIZE_LIMITS);
    store.run((collection) => {
      for (let rank = 0; rank < 30_000; rank += 1) collection.tree(0).insertAt(rank, EMPTY_SPAN, span('x'.repeat(200)));
    });
    store.lookups = 0;
    store.run((collection) => collection.trim(0, 10, 29_980));
    assert.ok(store.lookups < store.pages.size / 8, `${store.lookups} lookups for ${store.pages.size} pages`);
    store.check();
  });

  test('reading a tree with a missing or outdated page throws DamagedCollectionError', () => {
    const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS);
    const push = (): void => store.run((one) => one.tree(0).insertAt(one.tree(0).count, EMPTY_SPAN, span('abc')));
    for (let count = 0; count < 8; count += 1) push();
    const oldHead = store.head;
    push();
    const newHead = store.head;
    store.head = oldHead;
    assert.throws(() => entriesOf(store.open().tree(0)), DamagedCollectionError);
    store.head = newHead;
    store.pages.delete(1);
    assert.throws(() => entriesOf(store.open().tree(0)), /page 1 is missing/);
    assert.throws(() => store.check(), DamagedCollectionError);
  });

  test('reading a tree throws DamagedCollectionError if all page updates of the last insert were lost', () => {
    const store = new MemoryStore(TINY_TREE_SIZE_LIMITS_FOR_TESTS);
    for (let count = 0; count < 120; count += 1) {
      const old = new Map(store.pages);
      store.run((one) => one.tree(0).insertAt(count, EMPTY_SPAN, span('abc')));
      const current = new Map(store.pages);
      const outdated = [...old].filter(
        ([number, page]) => Buffer.compare((current.get(number) ?? page).view(), page.view()) !== 0,
      );
      for (const [number, page] of outdated) store.pages.set(number, page);
      if (outdated.length > 0)
        assert.throws(() => entriesOf(store.open().tree(0)), DamagedCollectionError, `at ${count}`);
      for (const [number, page] of current) store.pages.set(number, page);
    }
  });
});
