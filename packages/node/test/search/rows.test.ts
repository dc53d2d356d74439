/** The stored rows of a standalone node: their format, their end, and their repair. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { test } from 'node:test';
import { problemOfRows } from '@torc/sim/checkers/index-rows';
import { rowBucketOf } from '@torc/storage/key';
import { EAGER_PURGE_OPTIONS, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import { IndexWorld } from './index-world.ts';

const FIXTURE = new URL('../fixtures/index-rows-1/', import.meta.url);

async function worldWith(count: number, options = TEST_NODE_OPTIONS): Promise<IndexWorld> {
  const world = new IndexWorld();
  await world.open(options);
  await world.createIndex();
  assert.deepEqual(await world.find('*'), []);
  for (let n = 0; n < count; n += 1) world.put(`d${n}`, { tag: `t${n % 100}`, n, text: 'some words' });
  await world.pass(300);
  return world;
}

test('a directory of version 1 is searched through its term file, without a new build', async () => {
  const world = new IndexWorld();
  for (const name of readdirSync(FIXTURE)) {
    const bytes = new Uint8Array(readFileSync(new URL(name, FIXTURE)));
    world.disk.create(name).writeNow(bytes, 0, bytes.length, 0);
  }
  const { engine } = await world.open();
  assert.deepEqual(await world.find('@tag:{red} @n:[-1 +inf] garden'), ['d1', 'd{tag}3']);
  assert.equal(engine.publishedRecords, 0);
  assert.equal(world.probe?.counts.get('search: rows scanned'), undefined);
});

test('a search reads only a few blocks of a large index', async () => {
  const world = await worldWith(3000);
  await world.flush();
  await world.restart();
  await world.pass(300);
  const { blocks } = world.node.engine.parts;
  const before = blocks.diskReads;
  assert.deepEqual(await world.find('@tag:{t7} @n:[0 200] words'), ['d107', 'd7']);
  assert.ok(blocks.diskReads - before < 30, `${blocks.diskReads - before} reads`);
});

test('a dropped index leaves no record, term file or reserved memory, and writes then call no listener', async () => {
  const world = await worldWith(300);
  const { engine, indexes, keyWrites } = world.node;
  await world.flush();
  assert.ok(world.filesOf('terms').length > 0 && engine.parts.keyIndex.pinnedBytes > 0);
  assert.deepEqual([engine.valueCount(rowBucketOf(0)), keyWrites.has('rows')], [1024 + 300, true]);
  await world.scheduler.settle(indexes.drop(() => true));
  await world.pass(1000);
  assert.deepEqual([engine.valueCount(rowBucketOf(0)), keyWrites.has('rows')], [0, false]);
  assert.deepEqual([world.filesOf('terms'), engine.parts.keyIndex.pinnedBytes], [[], 0]);
});

test('the longest key, a large document and one whose row is too large are found', async () => {
  const world = await worldWith(0);
  const longest = 'd'.repeat(world.node.limits.keyBytes);
  world.put(longest, { tag: 'a' });
  world.put('d-large', { tag: 'a', other: 'x'.repeat(300_000) });
  world.put('d-wordy', { tag: 'a', text: `${'x'.repeat(99)} `.repeat(11_000) });
  assert.deepEqual(await world.find('@tag:{a}'), ['d-large', 'd-wordy', longest]);
  await world.flush();
  assert.equal(problemOfRows(world.node, 0), undefined);
  assert.deepEqual(await world.find('@tag:{a}'), ['d-large', 'd-wordy', longest]);
  assert.deepEqual(await world.find('@tag:{b}'), []);
});

test('an expired document is not found, and loses its row although compaction meets it first', async () => {
  const world = await worldWith(0, EAGER_PURGE_OPTIONS);
  world.put('d', { tag: 'a' }, world.node.wallMs() + 20);
  assert.deepEqual(await world.find('@tag:{a}'), ['d']);
  await world.pass(25);
  assert.deepEqual(await world.find('@tag:{a}'), []);
  await world.flush();
  await world.pass(5000);
  assert.equal(world.node.engine.valueCount(rowBucketOf(0)), 1024);
});

test('a damaged block of rows is discarded, and the index is built again', async () => {
  const world = await worldWith(1000);
  await world.flush();
  const [{ sizeBytes, path } = assert.fail()] = world.disk.inspect().filter((file) => file.path.startsWith('table-'));
  world.disk.flipBit(path, Math.floor(0.7 * sizeBytes), 0);
  await world.restart();
  assert.equal((await world.find('words')).length, 1000);
  assert.ok(world.node.engine.publishedRecords > 1000);
});

test('a salvage builds the index again', async () => {
  const world = await worldWith(10);
  await world.restart('dropped', 0, { ...TEST_NODE_OPTIONS, engine: { ...TEST_NODE_OPTIONS.engine, salvage: true } });
  await world.restart();
  assert.equal((await world.find('words')).length, 10);
  assert.ok(world.node.engine.publishedRecords > 1024);
});

test('the lists of a memtable stay within their memory, and searches still find every row', async () => {
  const memoryBytes = 16 * 1024 * 1024;
  const engine = { ...TEST_NODE_OPTIONS.engine, memoryBytes, memtableBytes: 2 * 1024 * 1024, logBytes: memoryBytes };
  const world = await worldWith(0, { ...TEST_NODE_OPTIONS, engine });
  const wordsOf = (n: number, length: number): string => Array.from({ length }, (_, at) => `w${n}x${at}`).join(' ');
  world.put('d-large', { tag: 'large', n: 0, text: wordsOf(1000, 10_000) });
  for (let n = 0; n < 300; n += 1) world.put(`d${n}`, { tag: 'small', n, text: wordsOf(n, 200) });
  await world.pass(1000);
  for (const [word, key] of Object.entries({ w0x0: 'd0', w299x199: 'd299', w1000x9999: 'd-large' }))
    assert.deepEqual(await world.find(word), [key]);
  const { sizeBytes } = world.node.engine.parts.termIndex;
  assert.ok(sizeBytes > memoryBytes / 8 && sizeBytes < memoryBytes / 6, `${sizeBytes} bytes`);
});
