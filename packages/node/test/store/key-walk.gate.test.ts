/** Tests that paging returns every key, at any page size, from memory and from tables, and inside a large hash tag. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { NodeWorld } from '@torc/testkit/node-world';
import { type NextScanPageStart, MAX_DEAD_RECORDS_PER_PAGE } from '../../src/store/key-walk.ts';

const LAST_POSITION = 0xffff_ffff;

interface Walked {
  readonly keys: string[];
  readonly largest: number;
}

/** Reads all pages in sequence, as SCAN does. */
async function walkAll(world: NodeWorld, maxKeys: number, between: () => void = () => {}): Promise<Walked> {
  const keys: string[] = [];
  let largest = 0;
  let from = 0;
  let afterKey: Uint8Array | undefined;
  for (let pages = 0; pages < 5000; pages += 1) {
    let shown = 0;
    const page = world.node.keys(0, { from, to: LAST_POSITION, afterKey, maxKeys }, ({ bytes, start, end }) => {
      keys.push(Buffer.from(bytes.subarray(start, end)).toString('latin1'));
      shown += 1;
      return false;
    });
    const end: NextScanPageStart = await world.scheduler.settle(Promise.resolve(page));
    largest = Math.max(largest, shown);
    if (end === undefined) return { keys, largest };
    if ('place' in end) {
      from = end.place.position;
      afterKey = end.place.key;
    } else {
      from = end.nextPosition;
      afterKey = undefined;
    }
    between();
  }
  throw new Error('a walk does not end');
}

async function filled(inTables: boolean): Promise<{ world: NodeWorld; keys: string[] }> {
  const world = new NodeWorld(7);
  await world.open();
  const keys = ['', '\xff', '{large tag}', '__proto__'];
  for (let n = 0; n < 500; n += 1) keys.push(`{large tag}${n}`);
  for (let n = 0; n < 100; n += 1) keys.push(`key ${n}`);
  for (const key of keys) world.write(Buffer.from(key, 'latin1'), 'v');
  await world.turn();
  if (inTables) await world.flush();
  return { world, keys: keys.sort() };
}

for (const inTables of [false, true]) {
  test(`a scan of keys in ${inTables ? 'tables' : 'memory'} returns each key once, at any page size`, async () => {
    const { world, keys } = await filled(inTables);
    for (const maxKeys of [1, 2, 10, 99, 100, 10_000, Infinity]) {
      const { keys: shown, largest } = await walkAll(world, maxKeys);
      assert.deepEqual([...shown].sort(), keys, `pages of ${maxKeys}`);
      assert.ok(largest <= maxKeys + 64, `${largest} keys in a page of ${maxKeys}`);
    }
  });
}

test('a key that exists throughout a scan is returned once, despite writes and deletes between pages', async () => {
  const { world, keys } = await filled(true);
  const random = new SimRandom(5);
  const stay = keys.filter((_, at) => at % 3 !== 0);
  const others = keys.filter((_, at) => at % 3 === 0).map((key) => Buffer.from(key, 'latin1'));
  const { keys: shown } = await walkAll(world, 7, () => {
    const key = random.pick(others);
    if (random.chance(0.7)) world.remove(key);
    else world.write(key, 'w');
    world.write(`{large tag}new ${random.below(300)}`, 'x');
    world.write(`new ${random.below(300)}`, 'x');
  });
  for (const key of stay) assert.equal(shown.filter((one) => one === key).length, 1, JSON.stringify(key));
  assert.equal(new Set(shown).size, shown.length);
});

for (const [where, prefix] of [
  ['across the ring', 'key '],
  ['inside one hash tag', '{tag}'],
] as const) {
  test(`a scan page ends early after skipping 16,384 deleted keys ${where}`, async () => {
    const world = new NodeWorld(7);
    await world.open();
    const pageAfterDeleting = async (from: number, to: number): Promise<NextScanPageStart> => {
      for (let n = from; n < to; n += 1) {
        world.write(`${prefix}${n}`, 'v');
        world.remove(`${prefix}${n}`);
        if (n % 1000 === 0) await world.turn();
      }
      await world.turn();
      const page = world.node.keys(0, { from: 0, to: LAST_POSITION, maxKeys: 10 }, () =>
        assert.fail('nothing is alive'),
      );
      return world.scheduler.settle(Promise.resolve(page));
    };
    assert.equal(await pageAfterDeleting(0, MAX_DEAD_RECORDS_PER_PAGE), undefined);
    world.node.engine.parts.deletedRanges.clear();
    assert.notEqual(await pageAfterDeleting(MAX_DEAD_RECORDS_PER_PAGE, MAX_DEAD_RECORDS_PER_PAGE + 100), undefined);
    assert.deepEqual((await walkAll(world, 10)).keys, []);
  });
}

test('a scan page ends right after the key for which the visitor returns true', async () => {
  const { world } = await filled(false);
  let shown = 0;
  const page = world.node.keys(0, { from: 0, to: LAST_POSITION, maxKeys: Infinity }, () => (shown += 1) === 3);
  const end = await world.scheduler.settle(Promise.resolve(page));
  assert.equal(shown, 3);
  assert.ok(end !== undefined && 'place' in end);
});
