/** Tests that a batch logs only the last version of a large record that is overwritten in place. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const KEYS = ['a', 'b', 'c'];

test('a hundred overwrites of a large record in one batch are logged once, unless the log is replicated', async () => {
  for (const isReplicated of [false, true]) {
    const engine = await new World().open();
    if (isReplicated) engine.pending.waitFor({ agreedBatch: 0 });
    for (let stamp = 1; stamp <= 100; stamp += 1) put(engine, keyOf('key'), recordOf(stamp, 'x'.repeat(2000)));
    assert.equal(Math.floor(engine.openBytes / 2100 + 0.5), isReplicated ? 99 : 1);
  }
});

test('a restart finds the last version of each key, whatever the sizes within a batch', async () => {
  const [world, random, values] = [new World(), new SimRandom(1), new Map<string, string>()];
  let engine = await world.open();
  for (let stamp = 1; stamp <= 600; stamp += 1) {
    const key = random.pick(KEYS);
    // The record of the first two sizes lies on either side of the minimum, and both fit the same memtable entry.
    values.set(key, `${stamp}`.padEnd(random.pick([971, 972, 972, 2000, 2000, 2001]), '.'));
    put(engine, keyOf(key), recordOf(stamp, values.get(key)));
    if (random.below(10) > 0) continue;
    await world.turn();
    await engine.close();
    engine = await world.open();
    for (const [name, value] of values) assert.equal(readValue(engine, name), value);
  }
});
