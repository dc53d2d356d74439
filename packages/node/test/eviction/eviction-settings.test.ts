/** Tests the stored eviction settings: their format, their merge, and how flags relate to them. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import type { RecoveryReport } from '@torc/storage/recovery';
import { STATE_MAXMEMORY_FLAGS_GIVEN } from '@torc/storage/state-variable-ids';
import { type Budget, NO_BUDGET, parseRedisSize } from '../../src/eviction/budget.ts';
import { EvictionSettings, type SettingsChange } from '../../src/eviction/eviction-settings.ts';

const scheduler = new Scheduler();
const clock = new SimClock(scheduler, { wallStartMs: 1_800_000_000_000 });

class Directory {
  readonly #disk = new SimDisk({ clock, random: new SimRandom(1) });
  readonly states = new Map<number, number>();
  #starts = 0;

  async start(flags: Partial<Budget>): Promise<EvictionSettings> {
    const settings = new EvictionSettings({ clock, disk: this.#disk }, false);
    const engine: Parameters<EvictionSettings['applyFlags']>[1] = {
      recovery: { fresh: (this.#starts += 1) === 1 } as RecoveryReport,
      state: (name) => this.states.get(name) ?? 0,
      setStates: (values) => values.every(([name, value]) => this.states.set(name, value).has(name)),
    };
    await scheduler.settle(settings.applyFlags(flags, engine));
    return settings;
  }
}

test('sizes have the units of Redis', () => {
  const sizes = ['0', '7b', '1k', '1KB', '2m', '2mb', '1g', '1gb', '', '-1', '1.5gb', '1 gb', '9999999999999999'];
  const invalid = Array<undefined>(5).fill(undefined);
  assert.deepEqual(sizes.map(parseRedisSize), [0, 7, 1000, 1024, 2e6, 2 ** 21, 1e9, 2 ** 30, ...invalid]);
});

test('a flag overrides CONFIG SET only when it changes', async () => {
  const directory = new Directory();
  await scheduler.settle((await directory.start({ maxBytes: 100 })).change({ maxBytes: 200 }));
  assert.equal((await directory.start({ maxBytes: 100 })).maxmemory.maxBytes, 200);
  assert.equal((await directory.start({ maxBytes: 300 })).maxmemory.maxBytes, 300);
});

test('removing a flag undoes its own value, but not a later CONFIG SET', async () => {
  const directory = new Directory();
  await scheduler.settle((await directory.start({ maxBytes: 100, policy: 'allkeys-lru' })).change({ maxBytes: 200 }));
  assert.deepEqual((await directory.start({})).maxmemory, { maxBytes: 200, policy: 'noeviction' });
});

test("a change of a database's budget keeps the part that it does not name", async () => {
  const settings = await new Directory().start({});
  const change = async (budget: Partial<Budget>, ...databases: number[]): Promise<unknown> => {
    await scheduler.settle(settings.change({ caches: databases.map((db) => ({ db, budget })) }));
    return databases.map((db) => Object.values(settings.cacheOf(db) ?? {}).join(' '));
  };
  await change({ maxBytes: 2, policy: 'noeviction' }, 1);
  assert.deepEqual(await change({ maxBytes: 3 }, 1, 2), ['3 noeviction', '3 allkeys-lru']);
  assert.deepEqual(await change({ policy: 'volatile-ttl' }, 1), ['3 volatile-ttl']);
});

test('a flag with the default value overrides CONFIG SET once, like any other value', async () => {
  const directory = new Directory();
  const cache = { maxBytes: 200, policy: 'allkeys-lru' } as const;
  await scheduler.settle((await directory.start({})).change(cache));
  const settings = await directory.start(NO_BUDGET);
  assert.deepEqual(settings.maxmemory, NO_BUDGET);
  await scheduler.settle(settings.change(cache));
  assert.deepEqual((await directory.start(NO_BUDGET)).maxmemory, cache);
  directory.states.delete(STATE_MAXMEMORY_FLAGS_GIVEN);
  assert.deepEqual((await directory.start(NO_BUDGET)).maxmemory, cache, 'an upgrade from 0.3 is no change');
});

test("a later founder takes the ring's settings, whatever its flags and the order of the merges", async () => {
  const member = await new Directory().start({});
  await scheduler.settle(member.change({ maxBytes: 200 }));
  await scheduler.runFor(1000);
  const joiner = await new Directory().start({ maxBytes: 900 });
  const [fromJoiner, fromMember] = [joiner.document.bytes, member.document.bytes];
  await scheduler.settle(Promise.all([member.document.merge(fromJoiner), joiner.document.merge(fromMember)]));
  assert.deepEqual([joiner.maxmemory.maxBytes, joiner.document.bytes], [200, member.document.bytes]);
});

test("a later founder's flags change no setting of a ring that has any", async () => {
  const founders: [Partial<Budget>, SettingsChange][] = [
    [{ maxBytes: 1000, policy: 'allkeys-lfu' }, {}],
    [{ maxBytes: 1000 }, {}],
    [{ policy: 'noeviction' }, {}],
    [{}, { maxBytes: 0 }],
    [{}, { maxBytes: 1000 }],
    [{}, { caches: [{ db: 1, budget: { maxBytes: 1000, policy: 'allkeys-lru' } }] }],
  ];
  for (const [flags, change] of founders) {
    const member = await new Directory().start(flags);
    await scheduler.settle(member.change(change));
    const before = member.maxmemory;
    await scheduler.runFor(1000);
    const joiner = await new Directory().start({ maxBytes: 2, policy: 'allkeys-random' });
    await scheduler.settle(member.document.merge(joiner.document.bytes));
    assert.deepEqual(member.maxmemory, before);
  }
});

test('the settings of format version 1 are read, and written with the same bytes', async () => {
  const fixture = new Uint8Array(readFileSync(new URL('../fixtures/eviction-1', import.meta.url)));
  const settings = await new Directory().start({});
  await scheduler.settle(settings.document.merge(fixture));
  assert.deepEqual(settings.budgetOf(0), { maxBytes: 2 ** 30, policy: 'volatile-lru' });
  assert.deepEqual(settings.budgetOf(3), { maxBytes: 2 ** 20, policy: 'allkeys-lfu' });
  assert.deepEqual(
    [settings.cacheOf(4), settings.durableHorizonOf(3) > 0, settings.horizonOf(4)],
    [undefined, true, 0],
  );
  assert.deepEqual(settings.document.bytes, fixture);
});
