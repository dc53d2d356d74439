/** The collector and compaction of a standalone node, with a damaged block among the pages of a collection. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { EMPTY_SPAN, ByteSpan } from '@torc/collections/pages/span';
import { EMPTY_LIST_TEMPLATE } from '@torc/collections/types/list';
import { damagedRanges } from '@torc/storage/maintenance/damage';
import { NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import type { NodeOptions } from '../../src/options.ts';
import { KeyReadResultView } from '../../src/store/views.ts';

const UNCOMPRESSED: NodeOptions = { ...TEST_NODE_OPTIONS, engine: { ...TEST_NODE_OPTIONS.engine, codec: 0 } };
const ELEMENTS = 1000;

class World extends NodeWorld {
  get tableBytes(): number {
    return this.node.engine.parts.versionSet.liveBytes;
  }

  /** Writes a list of about 100 kB. */
  writeList(key: string): void {
    const { keyspace } = this.node;
    keyspace.atomically(() => {
      const tree = keyspace.newCollection(0, asciiBytes(key), 0, key.length, EMPTY_LIST_TEMPLATE).tree(0);
      for (let n = 0; n < ELEMENTS; n += 1)
        tree.insertAt(n, EMPTY_SPAN, ByteSpan.of(asciiBytes(`${key} ${n} `.padEnd(100, '.'))));
    });
  }

  /** Stores a list in a table of its own, apart from its head, and returns the table's path. */
  async storeList(key: string): Promise<string> {
    const { keyspace } = this.node;
    this.writeList(key);
    await this.flush();
    const path = this.node.engine.parts.versionSet.current.runs[0]?.tables[0]?.table.path ?? '';
    this.node.withLoaded(() =>
      keyspace.atomically(() =>
        keyspace.openCollection(0, asciiBytes(key), 0, key.length, new KeyReadResultView())?.head.splice(0, 0, 0),
      ),
    );
    await this.flush();
    return path;
  }

  /** Damages the block that contains `text`, and restarts with empty caches. */
  async damage(path: string, text: string): Promise<void> {
    const file = this.disk.open(path);
    const bytes = Buffer.alloc(file.sizeBytes());
    file.readNow(bytes, 0, bytes.length, 0);
    file.close();
    assert.ok(bytes.includes(text));
    this.disk.flipBit(path, bytes.indexOf(text), 0);
    await this.restart('dropped', 0, UNCOMPRESSED);
    await this.pass(5000);
  }

  async delete(key: string): Promise<void> {
    this.node.withLoaded(() => this.remove(key));
    await this.pass(5000);
  }

  async compact(): Promise<string> {
    const { manualCompaction } = this.node.engine;
    manualCompaction.start();
    while (manualCompaction.status().state === 'running') await this.pass(100);
    return manualCompaction.status().state;
  }
}

async function opened(): Promise<World> {
  const world = new World();
  await world.open(UNCOMPRESSED);
  world.write('other', 'value');
  await world.flush();
  return world;
}

for (const [place, text] of [
  ['in its middle', 'list 500 '],
  ['at its end', `list ${ELEMENTS - 1} `],
] as const) {
  test(`a deleted collection with a damaged block ${place} is freed, and no damaged range remains`, async () => {
    const world = await opened();
    await world.damage(await world.storeList('list'), text);
    await world.delete('list');
    assert.equal(await world.compact(), 'done');
    assert.ok(world.tableBytes < 5000, `${world.tableBytes} bytes are left`);
    assert.deepEqual(damagedRanges(world.node.engine), []);
  });
}

test('a deleted list is garbage collected even if the page that names its key is damaged', async () => {
  const world = await opened();
  // These pages come first, so that the damaged block has no keys.
  world.writeList('{t}first');
  await world.damage(await world.storeList('{t}list'), '{t}list 0 ');
  assert.equal(world.node.collector.figures.freedPages, 0);
  await world.delete('{t}list');
  assert.ok(world.node.collector.figures.freedPages > 90);
});

test('a deleted list is not freed if one damaged block may hold both its key and the page naming the key', async () => {
  const world = await opened();
  await world.damage(await world.storeList('list'), 'list 0 ');
  await world.delete('list');
  assert.equal(world.node.collector.figures.freedPages, 0);
});

test('a damaged block of a live collection is not discarded, and compaction reports the damage', async () => {
  for (const text of ['list 0 ', 'list 500 ']) {
    const world = await opened();
    await world.damage(await world.storeList('list'), text);
    assert.equal(await world.compact(), 'damaged');
    world.node.collector.sweepSoon();
    await world.pass(5000);
    const { engine, collector } = world.node;
    assert.equal(collector.figures.freedPages, 0);
    assert.equal(damagedRanges(engine).length, 1);
  }
});

test('a damaged table does not prevent compaction from reclaiming space in other tables', async () => {
  const world = await opened();
  const path = await world.storeList('list');
  await world.storeList('garbage');
  await world.damage(path, 'list 500 ');
  const before = world.tableBytes;
  await world.delete('garbage');
  assert.equal(await world.compact(), 'damaged');
  assert.ok(world.tableBytes < before - 80_000, `${world.tableBytes} of ${before} bytes are left`);
});

test('newer sorted runs are still compacted while an older table is damaged', async () => {
  const world = await opened();
  await world.damage(await world.storeList('list'), 'list 500 ');
  assert.equal(await world.compact(), 'damaged');
  for (let round = 0; round < 30; round += 1) {
    world.node.withLoaded(() => {
      for (let n = 0; n < 20; n += 1) world.write(`key ${round} ${n}`, 'value');
      for (let n = 0; n < 20; n += 1) world.remove(`key ${round} ${n}`);
    });
    await world.flush();
  }
  const { length } = world.node.engine.parts.versionSet.current.runs;
  assert.ok(length < 12, `${length} runs`);
});
