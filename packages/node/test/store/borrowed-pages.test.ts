/** Plants misuses of heads and pages that are borrowed from a memtable, and expects an assertion to catch each. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, pushElement } from '@torc/collections/types/list';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import type { Keyspace } from '../../src/store/keyspace.ts';
import { KeyReadResultView } from '../../src/store/views.ts';

const KEY = asBytes('list');
const ELEMENT = ByteSpan.of(new Uint8Array(100).fill(7));
const CAUGHT = { name: 'InvariantError', message: /after a memtable was released/ };

/** Returns a node whose last flushed memtable holds a list. */
async function withFlushedList(length: number): Promise<NodeWorld> {
  const world = new NodeWorld();
  const { engine, keyspace } = await world.open();
  keyspace.atomically(() => {
    const list = keyspace.newCollection(0, KEY, 0, KEY.length, EMPTY_LIST_TEMPLATE);
    for (let n = 0; n < length; n += 1) pushElement(list, 'right', ELEMENT);
  });
  await world.flush();
  assert.equal(openList(keyspace).head.content().bytes, engine.parts.memtables.lastFlushed?.arena.chunks[0]);
  return world;
}

function openList(keyspace: Keyspace): Collection {
  return keyspace.openCollection(0, KEY, 0, KEY.length, new KeyReadResultView()) as Collection;
}

function lengthByWalking(list: Collection): number {
  const cursor = list.tree(ELEMENTS_TREE_INDEX).cursor();
  let length = 0;
  for (let more = cursor.seekRank(0); more && cursor.value().equals(ELEMENT); more = cursor.next()) length += 1;
  return length;
}

test('a transaction throws and stores nothing if the memtable that holds the list it edits is released', async () => {
  const { engine, keyspace } = (await withFlushedList(50)).node;
  const before = engine.publishedRecords;
  const editAndRelease = (): void => {
    pushElement(openList(keyspace), 'right', ELEMENT);
    engine.parts.memtables.releaseLastFlushed();
  };
  assert.throws(() => keyspace.atomically(editAndRelease), CAUGHT);
  assert.equal(engine.publishedRecords, before);
});

test('reading an open list throws if a later flush has released the memtable that held it', async () => {
  const world = await withFlushedList(2);
  const list = openList(world.node.keyspace);
  assert.equal(lengthByWalking(list), 2);
  world.write('other', 'value');
  await world.flush();
  assert.throws(() => lengthByWalking(list), CAUGHT);
});

test('reading from a list cursor throws if the memtable that holds its current page has been released', async () => {
  const { engine, keyspace } = (await withFlushedList(50)).node;
  const cursor = openList(keyspace).tree(ELEMENTS_TREE_INDEX).cursor();
  cursor.seekRank(0);
  engine.parts.memtables.releaseLastFlushed();
  assert.throws(() => cursor.value(), CAUGHT);
});

test('a command that holds a key lock can still read its open list after a memtable flush', async () => {
  const world = await withFlushedList(50);
  const { engine, keyLocks: holds } = world.node;
  const lock = holds.open({});
  let list: Collection | undefined;
  lock.run(() => pushElement((list = openList(lock.keyspace)), 'right', ELEMENT));
  world.write('other', 'value');
  await world.flush();
  engine.withLoaded(() => lock.run(() => assert.equal(lengthByWalking(list as Collection), 51)));
  assert.equal(lock.apply(), 'written');
});
