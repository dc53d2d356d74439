/**
 * Tests the limits on the number of blocks read, and on the time spent reading, in one event-loop turn. Remaining reads
 * run in later turns, in request order, or on the thread pool, where their concurrency is limited. Each block here
 * holds one key.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import { NEEDS_DISK_ERROR } from '../../src/read/needs-disk.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, readValue, World, type WorldOptions } from '../support/world.ts';

const KEYS = 400;
const TURN_BLOCKS = 128;
const TURN_MS = 3;
const MAX_ON_THE_POOL = 16;
/** Reading one key takes a filter block, an index block and a data block. */
const BLOCKS_A_KEY = 3;

const keyName = (n: number): string => `key ${n}`;

function valueOf(n: number): string {
  const random = new SimRandom(`value ${n}`);
  return `${n} ${Array.from({ length: 300 }, () => String.fromCharCode(97 + random.below(26))).join('')}`;
}

interface Cold {
  readonly world: World;
  readonly engine: Engine;
}

/** Opens an engine with `KEYS` keys in one SSTable, and with empty caches. */
async function cold(options: WorldOptions = {}, memoryBytes = 1 << 26): Promise<Cold> {
  const world = new World(options);
  const first = await world.open({ blockBytes: 256 });
  for (let n = 0; n < KEYS; n += 1) put(first, keyOf(keyName(n)), recordOf(n + 1, valueOf(n)));
  await world.scheduler.settle(first.flush());
  await world.scheduler.settle(first.close());
  world.restartProcess();
  const engine = await world.open({ blockBytes: 256, memoryBytes });
  assert.equal(engine.parts.blocks.diskReads, 0);
  return { world, engine };
}

/** Reads keys from `first` onwards in this event-loop turn. Returns the index of the first key that needs a load. */
function readAll(engine: Engine, first: number): number {
  const view = new RecordView();
  for (let n = first; n < KEYS; n += 1) {
    try {
      assert.ok(engine.read(keyOf(keyName(n)), view));
    } catch (error) {
      assert.equal(error, NEEDS_DISK_ERROR);
      return n;
    }
  }
  return KEYS;
}

/**
 * Records the number of disk reads in each later event-loop turn. It hooks into the cache, because scheduling its own
 * end-of-turn callbacks would keep virtual time from advancing.
 */
function watchTurns({ engine }: Cold): number[] {
  const turns: number[] = [];
  const { blocks, cache } = engine.parts;
  const turnEnded = cache.turnEnded.bind(cache);
  let before = blocks.diskReads;
  cache.turnEnded = (): void => {
    turnEnded();
    turns.push(blocks.diskReads - before);
    before = blocks.diskReads;
  };
  return turns;
}

function loadOne(engine: Engine, n: number): Promise<void> {
  return engine.load([keyOf(keyName(n))], new RecordView());
}

test('inline reads stop at 128 blocks per event-loop turn, and continue in the next', async () => {
  const { world, engine } = await cold();
  const { blocks } = engine.parts;
  const stoppedAt = readAll(engine, 0);
  assert.equal(blocks.diskReads, TURN_BLOCKS);
  assert.equal(readAll(engine, stoppedAt), stoppedAt, 'not in this turn any more');
  assert.equal(blocks.diskReads, TURN_BLOCKS);
  await world.turn();
  const next = readAll(engine, stoppedAt);
  assert.ok(next > stoppedAt);
  assert.equal(blocks.diskReads, 2 * TURN_BLOCKS);
});

test('inline reads stop after 3 ms per event-loop turn', async () => {
  const { world, engine } = await cold();
  // The limit is no multiple of this duration, so rounding errors of the clock cannot change the count.
  const readMs = 0.14;
  world.disk.faults.set({ nowMs: readMs });
  readAll(engine, 0);
  assert.equal(engine.parts.blocks.diskReads, Math.ceil(TURN_MS / readMs));
});

test('disk reads over the per-event-loop-turn limit are deferred to later turns, in FIFO order', async () => {
  const at = await cold();
  const { world, engine } = at;
  const turns = watchTurns(at);
  const order: number[] = [];
  const loads = Array.from({ length: KEYS }, (_, n) => loadOne(engine, n).then(() => order.push(n)));
  await world.scheduler.runUntil(() => order.length === KEYS, 60_000);
  await Promise.all(loads);
  await world.turn();
  assert.deepEqual(
    order,
    Array.from({ length: KEYS }, (_, n) => n),
  );
  assert.ok(Math.max(...turns) < TURN_BLOCKS + BLOCKS_A_KEY, turns.join(' '));
  assert.ok(turns.length >= KEYS / TURN_BLOCKS, turns.join(' '));
  assert.ok((world.probe.counts.get('read-in-a-later-turn') ?? 0) > 0);
  assert.equal(world.probe.counts.get('read-on-the-pool'), undefined);
});

test('a reader that issues back-to-back disk reads does not starve the other waiting readers', async () => {
  const { world, engine } = await cold();
  const order: string[] = [];
  readAll(engine, 0);
  const greedy = async (): Promise<void> => {
    for (let n = 150; n < 250; n += 1) {
      await loadOne(engine, n);
      order.push('greedy');
    }
  };
  const all = [
    greedy(),
    ...Array.from({ length: 150 }, (_, n) => loadOne(engine, 250 + n).then(() => order.push('one'))),
  ];
  await world.scheduler.settle(Promise.all(all));
  const last = order.lastIndexOf('one');
  const before = order.slice(0, last).filter((who) => who === 'greedy').length;
  assert.ok(
    before <= 150 / (TURN_BLOCKS - BLOCKS_A_KEY) + 1,
    `greedy was served ${before} times before the last of the others`,
  );
});

test('on a slow disk, the main thread reads one key per event-loop turn, then uses the thread pool', async () => {
  const at = await cold();
  const { world, engine } = at;
  world.disk.faults.set({ nowMs: 5, laterMs: [1, 1] });
  const turns = watchTurns(at);
  let loaded = 0;
  const loads = Array.from({ length: 100 }, (_, n) => loadOne(engine, n).then(() => (loaded += 1)));
  assert.ok(await world.scheduler.runUntil(() => loaded === 100, 60_000));
  await Promise.all(loads);
  const inTurn = turns.slice(0, 25);
  assert.ok(
    inTurn.every((blocks) => blocks > 0 && blocks <= BLOCKS_A_KEY),
    turns.join(' '),
  );
  assert.ok(Math.max(...turns) <= MAX_ON_THE_POOL + BLOCKS_A_KEY, turns.join(' '));
  assert.ok((world.probe.counts.get('read-on-the-pool') ?? 0) > 0);
  for (let n = 0; n < 100; n += 1) assert.equal(readValue(engine, keyName(n)), valueOf(n));
});

test('at most 16 reads run concurrently on the thread pool', async () => {
  const LOAD_MS = 50;
  const { world, engine } = await cold({ cruelty: 1 });
  world.disk.faults.set({ laterMs: [LOAD_MS, LOAD_MS] });
  const { blocks } = engine.parts;
  // First load the blocks that all keys share.
  await world.scheduler.settle(loadOne(engine, 0));
  const shared = blocks.diskReads;
  let loaded = 0;
  const loads = Array.from({ length: 100 }, (_, n) => loadOne(engine, n + 100).then(() => (loaded += 1)));
  for (let step = 0; loaded < 100; step += 1) {
    assert.ok(step < 40);
    const before = blocks.diskReads;
    await world.scheduler.runFor(LOAD_MS);
    assert.ok(blocks.diskReads - before <= MAX_ON_THE_POOL);
  }
  await Promise.all(loads);
  assert.equal(blocks.diskReads - shared, 100);
});

test('a large multi-key read yields to the event loop, and reads no block twice even with a tiny cache', async () => {
  for (const cruelty of [0, 0.5]) {
    const at = await cold({ cruelty, seed: 3 }, 32 * 1024);
    const { world, engine } = at;
    const turns = watchTurns(at);
    const keys = Array.from({ length: KEYS }, (_, n) => keyOf(keyName(n)));
    let reads = 0;
    const work = engine.load(keys, new RecordView()).then(() => {
      const before = engine.parts.blocks.diskReads;
      for (let n = 0; n < KEYS; n += 1) assert.equal(readValue(engine, keyName(n)), valueOf(n));
      reads = engine.parts.blocks.diskReads - before;
    });
    await world.scheduler.settle(work);
    await world.turn();
    assert.equal(reads, 0, 'nothing had to be read again');
    assert.ok(turns.length >= KEYS / TURN_BLOCKS, turns.join(' '));
    assert.ok(Math.max(...turns) < TURN_BLOCKS + BLOCKS_A_KEY, turns.join(' '));
  }
});

test('a thread-pool read prefetches the next keys in parallel, and tolerates a corrupt prefetched block', async () => {
  const LOAD_MS = 50;
  const { world, engine } = await cold({ cruelty: 1 });
  world.disk.faults.set({ laterMs: [LOAD_MS, LOAD_MS] });
  await world.scheduler.settle(loadOne(engine, 0));
  const table = world.names().find((name) => name.startsWith('table-')) as string;
  // Corrupt the data block of one key, in the middle of the table.
  world.disk.flipBit(table, 60_000, 3);
  const began = world.scheduler.nowMs();
  const from = await damagedFrom(engine, world);
  const elapsedMs = world.scheduler.nowMs() - began;
  assert.ok(elapsedMs <= (KEYS / 8) * 2 * LOAD_MS, `${elapsedMs} ms`);
  assert.ok(from >= 0, 'one key of them is damaged');
});

/** Loads the keys in groups of one required key and seven prefetched keys. Returns the index of the unreadable key. */
async function damagedFrom(engine: Engine, world: World): Promise<number> {
  let damaged = -1;
  for (let n = 0; n < KEYS; n += 8) {
    const names = Array.from({ length: 8 }, (_, i) => keyOf(keyName(n + i)));
    const reads = engine.parts.blocks.diskReads;
    const load = engine
      .load(names.slice(0, 1), new RecordView(), () => names.slice(1))
      .then(
        () => {
          const loaded = engine.parts.blocks.diskReads;
          assert.ok(loaded - reads >= 7);
          for (let i = 0; i < 8; i += 1) {
            try {
              assert.ok(engine.read(keyOf(keyName(n + i)), new RecordView()), 'it is in memory');
            } catch (error) {
              assert.equal(error, NEEDS_DISK_ERROR);
              damaged = n + i;
            }
          }
        },
        (error: unknown) => {
          assert.ok(error instanceof DamageError);
          damaged = n;
        },
      );
    await world.scheduler.settle(load);
  }
  return damaged;
}
