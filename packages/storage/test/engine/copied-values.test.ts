/** Tests the log entries that take their value from another record: after restarts and refused batches. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { encodeCopy, MIN_COPIED_BYTES } from '../../src/copy-entry.ts';
import { FORMAT_VERSION_OF_RELEASE_0_7 } from '../../src/commit-log/frame.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const KEYS = ['a', 'b', 'long name'];

const valueOf = (stamp: number): string => `${stamp}`.padStart(MIN_COPIED_BYTES, '.');

test('a copied value is logged once, unless it has been flushed or the log is replicated', async () => {
  for (const obstacle of ['none', 'flushed', 'replicated']) {
    const world = new World();
    const engine = await world.open();
    put(engine, keyOf('a'), recordOf(1, valueOf(1)));
    await world.turn();
    if (obstacle === 'flushed') await world.scheduler.settle(engine.flush());
    if (obstacle === 'replicated') engine.pending.waitFor({ agreedBatch: 0 });
    put(engine, keyOf('b'), recordOf(2, valueOf(1)), { copies: keyOf('a') });
    assert.equal(engine.openBytes < 100, obstacle === 'none', obstacle);
    assert.equal(engine.formatVersion === FORMAT_VERSION_OF_RELEASE_0_7, obstacle === 'none', obstacle);
  }
});

test('a copy has the bytes that the page on the format shows', async () => {
  const engine = await new World().open();
  const source = put(engine, keyOf('a'), recordOf(1, valueOf(1)));
  const copy = encodeCopy(engine.memtable, put(engine, keyOf('b'), recordOf(2, valueOf(1))), source, 1);
  const sourcePart = ['07000000', '0100000000000000', '0000f21cf09561'].join('');
  const header = ['0100010001000000', '0040000001000000', '0200000000000000', '0000000000000000'].join('');
  assert.equal(copy.toHex(), `${sourcePart}${header}0100000001000000000000000200000000000000`);
});

test('copies and overwrites survive refused batches, flushes and crashes', async () => {
  let copyCount = 0;
  for (let seed = 1; seed <= 12; seed += 1) {
    const [world, random] = [new World({ seed }), new SimRandom(seed)];
    let engine = await world.open();
    let [values, stamp] = [new Map<string, string | undefined>(), 0];
    const change = (): void => {
      const [from, to] = [random.pick(KEYS), random.pick(KEYS)];
      stamp += 1;
      const isCopy = random.chance(0.5);
      values.set(to, isCopy ? values.get(from) : random.pick([valueOf(stamp), valueOf(stamp), undefined]));
      put(engine, keyOf(to), recordOf(stamp, values.get(to)), { copies: isCopy ? keyOf(from) : undefined });
    };
    for (let round = 0; round < 25; round += 1) {
      const isRefused = round > 0 && random.chance(0.2);
      const before = new Map(values);
      if (isRefused) world.disk.capacityBytes = world.disk.usedBytes();
      for (let count = random.below(6); count >= 0; count -= 1) change();
      await world.scheduler.runFor(10);
      if (isRefused) values = before;
      world.disk.capacityBytes = Number.POSITIVE_INFINITY;
      await world.scheduler.runFor(1500);
      copyCount += engine.memtable.copies.size;
      if (random.chance(0.05)) await world.scheduler.settle(engine.flush());
      if (random.chance(0.3)) {
        world.restart('dropped');
        engine = await world.open();
      }
      for (const key of KEYS) assert.ok(readValue(engine, key) === values.get(key), `seed ${seed}, round ${round}`);
      assert.equal(engine.valueCount(0), [...values.values()].filter(Boolean).length);
    }
  }
  assert.ok(copyCount > 300, `${copyCount} copies`);
});
