/** The collector on a standalone node, with tiny pages. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { lastWriteWinsStamp, type Sibling } from '@torc/base/record/record';
import type { Collection } from '@torc/collections/collection';
import type { CollectionIdAndHashSeed } from '@torc/collections/pages/page-store';
import { EMPTY_SPAN, ByteSpan } from '@torc/collections/pages/span';
import { TINY_TREE_SIZE_LIMITS_FOR_TESTS } from '@torc/collections/pages/tree-size-limits';
import type { EmptyCollectionTemplate } from '@torc/collections/template';
import { Hash, EMPTY_HASH_TEMPLATE } from '@torc/collections/types/hash';
import { EMPTY_LIST_TEMPLATE } from '@torc/collections/types/list';
import { EMPTY_SORTED_SET_TEMPLATE, SortedSet } from '@torc/collections/types/sorted-set';
import { collectionPageBucketOf } from '@torc/storage/key';
import { EAGER_PURGE_OPTIONS, NodeWorld } from '@torc/testkit/node-world';
import { checkCollections } from '../../src/collector/check-collections.ts';
import type { NodeOptions } from '../../src/options.ts';
import { ValueVersionToWrite, KeyReadResultView } from '../../src/store/views.ts';

const TINY: NodeOptions = { ...EAGER_PURGE_OPTIONS, treeSizes: TINY_TREE_SIZE_LIMITS_FOR_TESTS };
const HOUR_MS = 3_600_000;

class World extends NodeWorld {
  get pages(): number {
    return this.node.engine.valueCount(collectionPageBucketOf(0));
  }

  edit(
    key: string,
    template: EmptyCollectionTemplate,
    work: (collection: Collection) => void,
  ): CollectionIdAndHashSeed {
    const { keyspace } = this.node;
    const bytes = asciiBytes(key);
    let identity: CollectionIdAndHashSeed | undefined;
    this.node.withLoaded(() =>
      keyspace.atomically(() => {
        const collection =
          keyspace.openCollection(0, bytes, 0, bytes.length, new KeyReadResultView()) ??
          keyspace.newCollection(0, bytes, 0, bytes.length, template);
        work(collection);
        identity = collection.head.identity;
      }),
    );
    return identity as CollectionIdAndHashSeed;
  }

  push(key: string, count: number): CollectionIdAndHashSeed {
    return this.edit(key, EMPTY_LIST_TEMPLATE, (list) => {
      for (let n = 0; n < count; n += 1) list.tree(0).insertAt(list.tree(0).count, EMPTY_SPAN, spanOf(`element ${n}`));
    });
  }

  setExpiry(key: string, expiresAtMs: number): void {
    const { type, value } = this.winner(key);
    const next = new ValueVersionToWrite().value(value, 0, value.length, expiresAtMs).typed(type ?? 0);
    this.node.keyspace.write(0, asciiBytes(key), 0, key.length, next);
  }

  winner(key: string): Sibling {
    return this.node.withLoaded(() => this.record(key))?.siblings[0] as Sibling;
  }

  /** Lets the collector finish, and checks that exactly the reachable pages remain. */
  async expectRest(): Promise<void> {
    await this.pass(5000);
    const { broken, pages, unreachable } = checkCollections(this.node.engine);
    const { isIdle } = this.node.collector;
    assert.deepEqual(
      { broken, unreachable, pages, isIdle },
      { broken: [], unreachable: [], pages: this.pages, isIdle: true },
    );
  }
}

async function opened(): Promise<World> {
  const world = new World();
  await world.open(TINY);
  return world;
}

function spanOf(text: string): ByteSpan {
  return new ByteSpan(asciiBytes(text), 0, text.length);
}

const REPLACEMENTS: Record<string, (world: World) => unknown> = {
  'its key is deleted': (world) => world.remove('key'),
  'a string overwrites it': (world) => world.write('key', 'value'),
  'a string with a causal context overwrites it': (world) =>
    world.write('key', 'value', { context: world.record('key')?.vector ?? [] }),
  'its key expires': (world) => world.setExpiry('key', world.node.wallMs() + 10),
  'FLUSHDB runs': (world) => world.scheduler.settle(world.node.flushDatabases([0], undefined)),
  'a small collection replaces it': (world) =>
    world.node.keyspace.atomically(() => {
      world.remove('key');
      world.push('key', 1);
    }),
  'a transaction replaces it and deletes the replacement': (world) =>
    world.node.keyspace.atomically(() => {
      world.remove('key');
      world.push('key', 50);
      world.remove('key');
    }),
};

for (const [name, replace] of Object.entries(REPLACEMENTS)) {
  test(`the pages of a collection are freed after ${name}`, async () => {
    const world = await opened();
    world.push('key', 100);
    await world.expectRest();
    const { pages } = world;
    await replace(world);
    await world.expectRest();
    assert.equal(world.pages, 0);
    assert.ok(pages > 30 && world.node.figures().collector.freedPages >= pages);
  });
}

test('a large collection is deleted with one write, and its pages are freed in slices across a crash', async () => {
  const world = await opened();
  world.push('key', 8000);
  await world.flush();
  const { engine } = world.node;
  const [published, pages] = [engine.publishedRecords, world.pages];
  world.node.withLoaded(() => world.remove('key'));
  assert.equal(engine.publishedRecords, published + 1);
  world.push('key', 50);
  const { collector } = world.node;
  // The collector is stopped after its first slices.
  world.clock.setTimer(100, () => world.clock.onTurnEnd(() => void collector.close()));
  await world.pass(200);
  const { freedPages } = collector.figures;
  assert.ok(freedPages > 0 && freedPages < pages - 1000, `${freedPages} of ${pages} pages`);
  await world.restart('dropped', 0, TINY);
  assert.ok(world.pages > 100);
  await world.expectRest();
  world.edit('key', EMPTY_LIST_TEMPLATE, (list) => assert.equal(list.tree(0).count, 50));
});

test('garbage collection frees no page of a list whose TTL is removed just before it expires', async () => {
  const world = await opened();
  const id = world.push('key', 100);
  world.setExpiry('key', world.node.wallMs() + 101);
  world.node.collector.garbage.add(0, id);
  const flushed = world.node.flush();
  await world.pass(100);
  world.setExpiry('key', 0);
  await world.scheduler.settle(flushed);
  await world.expectRest();
  assert.equal(world.node.figures().collector.freedPages, 0);
});

test('a crash while an expired list is being freed leaves no corrupt list, even with the clock set back', async () => {
  for (const crashAfterMs of [99, 101, 103, 106, 120]) {
    const world = await opened();
    const id = world.push('key', 100);
    world.setExpiry('key', world.node.wallMs() + 50);
    world.node.collector.garbage.add(0, id);
    await world.pass(crashAfterMs);
    await world.restart('dropped', -HOUR_MS, TINY);
    assert.deepEqual(checkCollections(world.node.engine).broken, []);
    await world.expectRest();
    if (crashAfterMs === 120) assert.equal(world.pages, 0);
  }
});

test("freeing a trimmed list's pages does not trigger WATCH, and barely advances its write timestamp", async () => {
  const world = await opened();
  world.push('key', 400);
  world.edit('key', EMPTY_LIST_TEMPLATE, (list) => list.trim(0, 0, 390));
  const watched = (): number => world.node.keyspace.stampOf(0, asciiBytes('key'), 0, 3);
  const [stamp, before] = [watched(), world.winner('key')];
  await world.expectRest();
  assert.ok(world.pages < 15 && world.winner('key').dot.stamp > stamp);
  assert.equal(watched(), stamp);
  assert.ok(lastWriteWinsStamp(world.winner('key')) - lastWriteWinsStamp(before) < 20);
  world.push('key', 1);
  assert.notEqual(watched(), stamp);
});

test('the index entries of members removed from a sorted set are freed after a flush and restart', async () => {
  const world = await opened();
  world.edit('key', EMPTY_SORTED_SET_TEMPLATE, (collection) => {
    const set = new SortedSet(collection);
    for (let n = 0; n < 300; n += 1) set.set(spanOf(`member ${n}`), n);
  });
  world.edit('key', EMPTY_SORTED_SET_TEMPLATE, (collection) => new SortedSet(collection).removeRange(0, 290));
  await world.scheduler.settle(world.node.flush());
  await world.restart('dropped', 0, TINY);
  await world.expectRest();
  world.edit('key', EMPTY_SORTED_SET_TEMPLATE, (collection) => assert.equal(collection.tree(1).count, 10));
});

test('the hourly sweep deletes expired fields that are never read', async () => {
  const world = await opened();
  const nowMs = world.node.wallMs();
  world.edit('key', EMPTY_HASH_TEMPLATE, (collection) => {
    const hash = new Hash(collection, nowMs);
    for (let n = 0; n < 100; n += 1) hash.set(spanOf(`field ${n}`), spanOf('value'));
    for (let n = 10; n < 100; n += 1) hash.setExpiry(spanOf(`field ${n}`), nowMs + (n < 90 ? 1000 : 9 * HOUR_MS));
    hash.updateLifetime();
  });
  await world.pass(HOUR_MS);
  await world.expectRest();
  world.edit('key', EMPTY_HASH_TEMPLATE, (collection) => assert.equal(collection.tree(0).count, 20));
});

test('a garbage collection sweep reads only one page of each list that is still in use', async () => {
  const world = await opened();
  for (let n = 0; n < 100; n += 1) world.push(`key ${n}`, 30);
  await world.expectRest();
  const before = world.node.pageLookups;
  world.node.collector.sweepSoon();
  await world.expectRest();
  assert.equal(world.node.pageLookups - before, 100);
});

test('a full sweep frees the pages of deleted collections that did not fit into the garbage queue', async () => {
  const world = await opened();
  const { garbage } = world.node.collector;
  garbage.capacity = 130;
  for (let n = 0; n < 300; n += 1) world.push(`key ${n}`, 8);
  for (let n = 0; n < 300; n += 1) world.remove(`key ${n}`);
  assert.equal(garbage.size, 130);
  await world.expectRest();
  assert.equal(world.pages, 0);
});

test('the pages of a collection are not freed while a command is still building it', async () => {
  const world = await opened();
  const id = world.push('key', 100);
  const { pages } = world;
  world.node.keyLocks.building.add(id.stamp);
  world.remove('key');
  await world.pass(5000);
  assert.equal(world.pages, pages);
  world.node.keyLocks.building.clear();
  world.node.keyLocks.onAbandoned(0, id);
  await world.expectRest();
});

test('a collection with a missing page can be deleted, and does not block the freeing of others', async () => {
  const world = await opened();
  world.push('broken', 100);
  world.edit('broken', EMPTY_LIST_TEMPLATE, (list) => {
    list.trim(0, 0, 90);
    const [page] = [...list.pages()].slice(-1);
    list.head.freePage(page as number, 0);
  });
  world.push('other', 100);
  world.remove('other');
  await world.pass(5000);
  const report = checkCollections(world.node.engine);
  assert.deepEqual([report.broken.length, report.unreachable, world.node.collector.isIdle], [1, [], true]);
  world.remove('broken');
  await world.expectRest();
  assert.equal(world.pages, 0);
});

test('a list that has lost the page naming its key is garbage collected only after the key is deleted', async () => {
  const world = await opened();
  world.push('key', 100);
  world.edit('key', EMPTY_LIST_TEMPLATE, (list) => list.head.freePage(0, 0));
  const { pages } = world;
  await world.pass(10);
  await world.restart('kept', 0, TINY);
  await world.pass(5000);
  assert.equal(world.pages, pages);
  world.remove('key');
  await world.pass(10);
  await world.restart('kept', 0, TINY);
  await world.expectRest();
});

test('the collector keeps up with a client that continuously creates and deletes collections', async () => {
  const world = new World();
  // Every step then ends a time slice, and is followed by a rest.
  await world.open(TINY, 1);
  for (let turn = 0; turn < 200; turn += 1) {
    for (let n = 0; n < 2; n += 1) {
      world.push(`key ${n}`, 8);
      world.remove(`key ${n}`);
    }
    await world.turn();
  }
  assert.ok(world.pages < 50, `${world.pages} pages remain`);
});

test('the pages of a deleted collection are freed even when the disk is full', async () => {
  const world = new World();
  const options = { ...TINY, engine: { ...TINY.engine, reserveBytes: 256 * 1024 } };
  await world.open(options);
  world.push('key', 1000);
  await world.flush();
  world.disk.capacityBytes = world.disk.usedBytes();
  for (let n = 0; !world.node.engine.isFull; n += 1) {
    world.write(`filler ${n}`, new Uint8Array(4096));
    await world.turn();
  }
  world.node.withLoaded(() => world.remove('key'));
  await world.pass(300);
  assert.deepEqual([world.pages, world.node.engine.isFull], [0, true]);
});
