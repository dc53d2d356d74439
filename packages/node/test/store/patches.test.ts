/** Tests when a write set uses patches, and what they cost in the log and the memtable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import { ELEMENTS_TREE_INDEX, EMPTY_LIST_TEMPLATE, pushElement, removeElements } from '@torc/collections/types/list';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import { KeyReadResultView } from '../../src/store/views.ts';

const KEY = asBytes('queue');
const ELEMENT_BYTES = 100;

function open({ node }: NodeWorld): Collection | undefined {
  return node.keyspace.openCollection(0, KEY, 0, KEY.length, new KeyReadResultView());
}

/** Changes the list in one write set, and returns the bytes that this adds to the log. */
function edit(world: NodeWorld, work: (list: Collection) => void): number {
  const { engine, keyspace } = world.node;
  keyspace.prepare();
  const before = engine.log.writtenBytes + engine.openBytes;
  engine.withLoaded(() =>
    keyspace.atomically(() => work(open(world) ?? keyspace.newCollection(0, KEY, 0, KEY.length, EMPTY_LIST_TEMPLATE))),
  );
  return engine.log.writtenBytes + engine.openBytes - before;
}

function push(world: NodeWorld, number: number): number {
  return edit(world, (list) => pushElement(list, 'right', ByteSpan.of(asBytes(`${number}`.padEnd(ELEMENT_BYTES)))));
}

function numbersIn(world: NodeWorld): number[] {
  return world.node.engine.withLoaded(() => {
    const cursor = (open(world) as Collection).tree(ELEMENTS_TREE_INDEX).cursor();
    const numbers: number[] = [];
    for (let more = cursor.seekRank(0); more; more = cursor.next())
      numbers.push(Number(String.fromCharCode(...cursor.value().view())));
    return numbers;
  });
}

test('a list used as a queue is logged as small patches, uses little memtable space, and is recovered', async () => {
  const world = new NodeWorld();
  const { engine } = await world.open();
  const [length, cycles] = [200, 1000];
  for (let number = 0; number < length; number += 1) push(world, number);
  const usedBytes = engine.memtable.usedBytes;
  let logBytes = 0;
  for (let number = length; number < length + cycles; number += 1)
    logBytes += push(world, number) + edit(world, (list) => removeElements(list, 'left', 1));
  assert.ok(logBytes / cycles < 500, `${logBytes / cycles} bytes of log per cycle`);
  const memoryBytes = (engine.memtable.usedBytes - usedBytes) / cycles;
  assert.ok(memoryBytes < 2 * ELEMENT_BYTES, `${memoryBytes} bytes of memtable per cycle`);
  await world.pass(100);
  await world.restart();
  assert.deepEqual(
    numbersIn(world),
    Array.from({ length }, (_, n) => cycles + n),
  );
});

test("a collection's root record is logged in full once after a flush or restart, and then as deltas", async () => {
  const world = new NodeWorld();
  await world.open();
  for (let number = 0; number < 10; number += 1) push(world, number);
  const isWhole = (number: number): boolean => push(world, number) > 10 * ELEMENT_BYTES;
  await world.flush();
  assert.deepEqual([isWhole(10), isWhole(11)], [true, false]);
  await world.pass(100);
  await world.restart();
  assert.deepEqual([isWhole(12), isWhole(13)], [true, false]);
  const { vector, siblings } = world.record(KEY) ?? assert.fail();
  const { lastStamp } = world.node.keyspace;
  assert.deepEqual([vector.length, vector[1]?.upto, siblings[0]?.firstStamp], [2, lastStamp, lastStamp]);
});

test('a string that overwrites a collection logged as deltas survives a flush and a restart', async () => {
  const world = new NodeWorld();
  await world.open();
  for (let number = 0; number < 3; number += 1) push(world, number);
  const value = 'x'.repeat((world.record(KEY)?.siblings[0]?.value.length ?? 0) + 8);
  world.write(KEY, value);
  world.write('next', 'entry');
  await world.flush();
  await world.restart();
  assert.deepEqual([world.value(KEY), world.value('next')], [value, 'entry']);
});
