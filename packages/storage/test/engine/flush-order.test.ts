/**
 * Tests that a flush sorts keys by hash position, and then by their bytes. The SSTable writer rejects keys that are out
 * of order, so a sorting bug fails the flush.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const bucketOf = (key: string): number => [0, 1, 0x800, 0xff00][key.length % 4] as number;

test('keys with and without shared hash tags, written in random order, flush to one sorted table', async () => {
  const world = new World();
  const engine = await world.open({ memoryBytes: 8 << 20, memtableBytes: 1 << 20 });
  const random = new SimRandom(7);
  const keys = Array.from({ length: 3000 }, (_, n) =>
    n % 3 === 0 ? `key ${n}` : `{tag ${n % 2}}${'x'.repeat(n % 5)}${n}`,
  );
  for (let left = keys.length; left > 0; left -= 1) {
    const [key = ''] = keys.splice(random.below(left), 1);
    keys.push(key);
    put(engine, keyOf(key, bucketOf(key)), recordOf(keys.length + left, `value of ${key}`));
  }
  await world.scheduler.settle(engine.flush());
  assert.deepEqual(
    engine.parts.versionSet.current.runs.map(({ tables }) => tables.map(({ placed }) => placed.meta.entries)),
    [[3000]],
  );
  for (const key of keys) assert.equal(readValue(engine, keyOf(key, bucketOf(key))), `value of ${key}`);
});
