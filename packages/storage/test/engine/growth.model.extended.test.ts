/**
 * Compares a growing store with a map, while long jobs overlap and the power fails. The store is large enough for its
 * engine-wide Bloom filter to grow, and for merges to run concurrently. `TORC_ROUNDS` multiplies the number of runs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { HeldJobs } from '../support/held-jobs.ts';
import { keyOf, put, readValue, recordOf, World } from '../support/world.ts';

const SEEDS = 4 * Number(process.env['TORC_ROUNDS'] ?? 1);
const RESTARTS = 4;

async function grow(world: World, random: SimRandom): Promise<void> {
  const options = { tierRuns: 2, memtableBytes: 1024, memoryBytes: random.pick([1 << 12, 1 << 15]), tableBytes: 8192 };
  const model = new Map<string, string | undefined>();
  let stamp = 0;
  for (let restart = 0; restart <= RESTARTS; restart += 1) {
    const jobs = new HeldJobs();
    const engine = await jobs.open(world, options);
    engine.setPurgeRule(() => ({ horizon: stamp, wallMs: 0 }));
    for (let flush = 0; flush < 50; flush += 1) {
      for (let n = 0; n < 8; n += 1) {
        const name = `key ${random.chance(0.1) ? random.below(model.size + 1) : model.size}`;
        assert.equal(readValue(engine, name), model.get(name), name);
        stamp += 1;
        const value = random.chance(0.02) ? undefined : `value ${stamp}`;
        put(engine, keyOf(name), recordOf(stamp, value));
        model.set(name, value);
        engine.commitNow();
      }
      await world.scheduler.settle(engine.flush());
      if (random.chance(0.08)) jobs.releaseAll();
      if (random.chance(0.3)) jobs.holdsNext = random.pick(['compact', 'compact', 'filter']);
    }
    for (const [name, value] of model) assert.equal(readValue(engine, name), value, name);
    assert.equal(engine.valueCount(0), [...model.values()].filter((value) => value !== undefined).length);
    jobs.releaseAll();
    await world.scheduler.runFor(random.below(5));
    world.restart('dropped', String(restart));
  }
}

test('with overlapping jobs and power failures, the reads and key count of a growing store match a model', async () => {
  const reached = new Set<string>();
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const world = new World({ seed });
    try {
      await grow(world, new SimRandom(seed));
    } catch (error) {
      throw new Error(`seed ${seed}`, { cause: error });
    }
    for (const branch of world.probe.counts.keys()) reached.add(branch);
  }
  for (const branch of ['merged-concurrently', 'key-filter-loaded']) assert.ok(reached.has(branch), branch);
});
