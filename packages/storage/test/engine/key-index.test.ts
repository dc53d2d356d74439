/** Tests name files that are too large for one sort, unusual names, and files that belong elsewhere. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { latin1Bytes, latin1Text } from '@torc/base/bytes';
import { DiskError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import { listStoredNames } from '@torc/sim/runs/name-listing';
import type { Engine } from '../../src/engine.ts';
import { nameRangeOfPrefix } from '../../src/key-index/name-range.ts';
import { nameFileName, nameFilesIn } from '../../src/sstable/names.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

const ALL = [{ from: 0, to: 0xffffffff }];

async function write(world: World, engine: Engine, names: readonly string[], db = 0): Promise<void> {
  for (const name of names) put(engine, keyOf(latin1Bytes(name), db), recordOf(1, 'v'));
  await world.scheduler.settle(engine.flush());
}

async function list(
  world: World,
  engine: Engine,
  prefix = '',
  isReverse = false,
  db = 0,
): Promise<string[] | undefined> {
  const range = { ...nameRangeOfPrefix(latin1Bytes(prefix)), isReverse };
  const listed = await world.scheduler.settle(listStoredNames(engine, { db, positions: ALL }, range));
  return listed?.map(({ name }) => name);
}

for (const memoryBytes of [1 << 26, 1 << 19]) {
  test(`names of any bytes and length are sorted, with ${memoryBytes} bytes of memory`, async () => {
    const [world, random] = [new World(), new SimRandom(1)];
    const stems = ['', '\0', '\xff', '\xff\xff', 'user:', 'p'.repeat(700)];
    const suffix = (): string =>
      latin1Text(Uint8Array.from({ length: random.below(9) }, () => random.pick([0, 1, 97, 255])));
    const longest = ['a', 'b', 'c'].map((end) => 'q'.repeat(65_535) + end);
    const names = [
      ...new Set([...Array.from({ length: 9000 }, () => random.pick(stems) + suffix()), ...longest]),
    ].sort();
    const engine = await world.open({ keyIndex: [0], memoryBytes });
    await write(world, engine, names);
    assert.equal(world.probe.counts.has('names-sorted-in-passes'), memoryBytes < 1 << 26);
    for (const prefix of [...stems, 'q', 'user:\xff']) {
      const expected = names.filter((name) => name.startsWith(prefix));
      assert.deepEqual(await list(world, engine, prefix), expected);
      assert.deepEqual(await list(world, engine, prefix, true), expected.reverse());
    }
  });
}

test('a database between the keys of a table gets an empty file', async () => {
  const world = new World();
  const engine = await world.open({ keyIndex: [1] });
  put(engine, keyOf('a', 0), recordOf(1, 'v'));
  await write(world, engine, ['b'], 2);
  assert.deepEqual([await list(world, engine, '', false, 1), await list(world, engine, '', true, 1)], [[], []]);
});

test('a start replaces the file of another directory, and deletes one without a table', async () => {
  const [world, other] = [new World(), new World({ seed: 2 })];
  await write(world, await world.open(), ['own']);
  await write(other, await other.open({ keyIndex: [0] }), ['foreign']);
  const [place = assert.fail()] = nameFilesIn(other.names());
  const source = other.disk.open(nameFileName(place));
  const bytes = new Uint8Array(source.sizeBytes());
  source.readNow(bytes, 0, bytes.length, 0);
  for (const table of [place.table, 999])
    world.disk.create(nameFileName({ table, db: 0 })).writeNow(bytes, 0, bytes.length, 0);
  world.restartProcess();
  const engine = await world.open();
  await world.scheduler.runFor(50);
  assert.deepEqual([await list(world, engine), nameFilesIn(world.names())], [['own'], [place]]);
});

test('a file that cannot be written is reported, and does not hold up the others', async (t) => {
  const world = new World();
  const engine = await world.open();
  for (const db of [0, 1]) await write(world, engine, ['k'], db);
  const create = world.disk.create.bind(world.disk);
  const failing = t.mock.method(world.disk, 'create', (path: string) => {
    if (nameFilesIn([path])[0]?.db === 0) throw new DiskError('io', path, 'no luck');
    return create(path);
  });
  const { keyIndex } = engine.parts;
  for (const db of [0, 1]) keyIndex.start(db);
  await world.scheduler.runFor(50);
  const [first, second] = keyIndex.status();
  assert.deepEqual([first?.state, second?.state], ['building', 'complete']);
  assert.match(first?.error ?? '', /no luck/);
  failing.mock.restore();
  await world.scheduler.runFor(1100);
  assert.deepEqual([await list(world, engine), keyIndex.status()[0]?.error], [['k'], undefined]);
});
