/** Tests that scans return the live keys of one bucket, ordered by position and then key, at any page size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { SimRandom } from '@torc/sim/random';
import { scanLiveKeyValues } from '@torc/testkit/scan-values';
import { asBytes, NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';
import type { NodeOptions } from '../../src/options.ts';
import type { ScanResumePoint } from '../../src/store/record-walk.ts';
import { ValueVersionToWrite } from '../../src/store/views.ts';

/** Returns all keys in order, scanning with this page size. */
async function scanAll(world: NodeWorld, limit: number, between: () => void = () => {}): Promise<Uint8Array[]> {
  const keys: Uint8Array[] = [];
  let after: ScanResumePoint | undefined;
  for (let pages = 0; pages < 1000; pages += 1) {
    let shown = 0;
    const page = scanLiveKeyValues(world.node, 0, after, limit, (bytes, start, end, value, from, to) => {
      keys.push(bytes.slice(start, end));
      shown += 1;
      assert.ok(from <= to && to <= value.length);
    });
    after = await world.scheduler.settle(page);
    assert.ok(shown <= limit);
    if (after === undefined) return keys;
    assert.equal(shown, limit, 'a page that is not the last is full');
    between();
  }
  throw new Error('a scan does not end');
}

function inScanOrder(keys: readonly Uint8Array[]): Uint8Array[] {
  const position = (key: Uint8Array): number => ringPositionOf(key, 0, key.length);
  return [...keys].sort((a, b) => position(a) - position(b) || compareBytes(a, 0, a.length, b, 0, b.length));
}

async function filled(): Promise<{ world: NodeWorld; keys: Uint8Array[] }> {
  const world = new NodeWorld();
  await world.open();
  const names = Array.from({ length: 60 }, (_, n) => asBytes(`{one tag}${n}`));
  names.push(asBytes('{one tag}'), asBytes(''), Uint8Array.of(0), Uint8Array.of(0xff, 0, 0xfe), asBytes('__proto__'));
  for (let n = 0; n < 60; n += 1) names.push(asBytes(`key ${n}`));
  for (const name of names) world.write(name, 'v');
  await world.turn();
  return { world, keys: inScanOrder(names) };
}

test('a scan returns each key once and in order at any page size, even inside one large hash tag', async () => {
  const { world, keys } = await filled();
  for (const limit of [1, 2, 7, 59, 60, 61, keys.length - 1, keys.length, 1000]) {
    assert.deepEqual(await scanAll(world, limit), keys, `pages of ${limit}`);
  }
});

test('a scan omits deleted keys, expired keys and the keys of other databases', async () => {
  const { world, keys } = await filled();
  const random = new SimRandom(3);
  const live: Uint8Array[] = [];
  for (const key of keys) {
    if (random.chance(0.3)) world.remove(key);
    else if (random.below(10) < 4) world.write(key, 'v', { expiresAtMs: world.node.wallMs() + 5 });
    else live.push(key);
  }
  const other = asBytes('{one tag}other');
  world.node.keyspace.write(1, other, 0, other.length, new ValueVersionToWrite().value(other, 0, 1, 0));
  await world.pass(5);
  for (const limit of [1, 5, 1000]) assert.deepEqual(await scanAll(world, limit), live);
});

test('keys that exist throughout a scan are returned once, despite writes and deletes between pages', async () => {
  const { world, keys } = await filled();
  const random = new SimRandom(4);
  const stay = keys.filter((_, at) => at % 2 === 0);
  const others = keys.filter((_, at) => at % 2 === 1);
  const shown = await scanAll(world, 3, () => {
    const key = random.pick(others);
    if (random.chance(0.5)) world.remove(key);
    else world.write(key, 'w');
    world.write(`new ${random.below(50)}`, 'x');
  });
  const texts = shown.map((key) => key.join());
  assert.equal(new Set(texts).size, texts.length, 'nothing twice');
  for (const key of stay) assert.ok(texts.includes(key.join()));
});

test('a scan resumes at the right key after its last key was deleted and the node restarted', async () => {
  const { world, keys } = await filled();
  const first: Uint8Array[] = [];
  const page = scanLiveKeyValues(world.node, 0, undefined, 30, (bytes, start, end) =>
    first.push(bytes.slice(start, end)),
  );
  const after = await world.scheduler.settle(page);
  assert.deepEqual(first, keys.slice(0, 30));
  world.remove(keys[29] as Uint8Array);
  await world.turn();
  await world.restart();
  const rest: Uint8Array[] = [];
  const last = scanLiveKeyValues(world.node, 0, after, 1000, (bytes, start, end) => rest.push(bytes.slice(start, end)));
  assert.equal(await world.scheduler.settle(last), undefined);
  assert.deepEqual(rest, keys.slice(30));
});

test('a scan of an empty database ends with no keys', async () => {
  const world = new NodeWorld();
  await world.open();
  assert.deepEqual(await scanAll(world, 10), []);
});

/** Writes keys into several tables, with some deleted or overwritten in newer ones, and some only in the memtable. */
async function filledTables(options: NodeOptions, cruelty: number): Promise<{ world: NodeWorld; keys: Uint8Array[] }> {
  const world = new NodeWorld();
  await world.open(options, cruelty);
  const random = new SimRandom(5);
  const live = new Set<number>();
  for (let round = 0; round < 6; round += 1) {
    for (let n = 0; n < 60; n += 1) {
      const key = random.below(200);
      world.node.keyspace.prepare();
      const name = asBytes(`{${key % 3}}${key}`);
      // A write reads the record that it replaces, which may be on disk.
      await world.load(name);
      world.node.withLoaded(() => {
        if (random.chance(0.3)) {
          world.remove(name);
          live.delete(key);
        } else {
          world.write(name, 'v'.repeat(random.below(300)));
          live.add(key);
        }
      });
    }
    await world.turn();
    if (round < 5) await world.flush();
  }
  return { world, keys: inScanOrder([...live].map((key) => asBytes(`{${key % 3}}${key}`))) };
}

test('a scan merges tables and the memtable in order and without duplicates, also with async reads', async () => {
  const small = { ...TEST_NODE_OPTIONS, engine: { ...TEST_NODE_OPTIONS.engine, blockBytes: 512, tableBytes: 4096 } };
  for (const options of [small, { ...small, engine: { ...small.engine, tierRuns: 1, upperShare: 0 } }]) {
    for (const cruelty of [0, 1]) {
      const { world, keys } = await filledTables(options, cruelty);
      assert.ok(world.node.figures().engine.tables > 1);
      for (const limit of [1, 7, 1000]) assert.deepEqual(await scanAll(world, limit), keys, `pages of ${limit}`);
      assert.equal(world.valueCount, keys.length);
      await world.restart('dropped', 0, options);
      assert.deepEqual(await scanAll(world, 50), keys);
      assert.equal(world.valueCount, keys.length);
    }
  }
});

test('a scan page omits a key that is written while the page waits for the disk', async () => {
  const { world, keys } = await filledTables(TEST_NODE_OPTIONS, 1);
  const shown: Uint8Array[] = [];
  const page = scanLiveKeyValues(world.node, 0, undefined, 1000, (bytes, start, end) =>
    shown.push(bytes.slice(start, end)),
  );
  await world.load(asBytes('{0}new'));
  world.node.withLoaded(() => world.write('{0}new', 'v'));
  await world.turn();
  await world.scheduler.settle(page);
  assert.deepEqual(shown, keys);
  assert.equal((await scanAll(world, 1000)).length, keys.length + 1);
});
