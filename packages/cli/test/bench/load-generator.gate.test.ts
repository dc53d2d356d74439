/** Runs the load generator of `torc bench` against a fake store that stalls, loses writes or fails on demand. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { Context } from '@torc/client/api/context';
import type { StoreDriver } from '@torc/client/api/driver';
import { TorcError } from '@torc/client/api/errors';
import { Store } from '@torc/client/api/store';
import { NODE_JS_PLATFORM } from '@torc/client/socket';
import { BenchStatistics } from '../../src/bench/bench-statistics.ts';
import { LoadGenerator, type LoadGeneratorOptions } from '../../src/bench/load-generator.ts';
import { RequestPacer, type PacerOptions } from '../../src/bench/request-pacer.ts';

const STALL_MS = 300;
const RUNNING = new AbortController().signal;

/** `before` is called with the number of each request, and may delay it or throw. */
function storeOf(before: (request: number, values: Map<string, Buffer>) => Promise<void> | void): Store {
  const values = new Map<string, Buffer>();
  let requests = 0;
  const nameOf = (key: Uint8Array): string => Buffer.from(key).toString('latin1');
  const driver: StoreDriver = {
    async read(key) {
      await before((requests += 1), values);
      const value = values.get(nameOf(key));
      return { values: value === undefined ? [] : [value], context: Context.EMPTY, met: 'linearizable' };
    },
    async write(key, value) {
      await before((requests += 1), values);
      values.set(nameOf(key), Buffer.from(value));
      return { dot: '', homes: [], met: 'linearizable' };
    },
    remove: () => Promise.reject(new Error('not asked for')),
    async *pages() {},
    resolve: () => Promise.reject(new Error('not asked for')),
    publish: () => Promise.reject(new Error('not asked for')),
    eval: () => Promise.reject(new Error('not asked for')),
    command: () => Promise.reject(new Error('not asked for')),
    subscribe: () => Promise.reject(new Error('not asked for')),
    track: () => assert.fail('not asked for'),
    close: () => Promise.resolve(),
  };
  return new Store(driver, NODE_JS_PLATFORM.clock, { timeoutMs: 5000 });
}

async function measured(
  store: Store,
  pace: Partial<PacerOptions>,
  load: Partial<LoadGeneratorOptions> = {},
): Promise<BenchStatistics> {
  const figures = new BenchStatistics();
  const usual = {
    keys: 10,
    distribution: 'uniform',
    reads: 0.5,
    valueBytes: 50,
    pipeline: 1,
    prefix: 'b:',
    verify: true,
    seed: 1,
    retries: 0,
  } as const;
  const loaded = new LoadGenerator([store], { ...usual, ...load }, figures);
  await loaded.fill(RUNNING, () => {});
  await loaded.run(new RequestPacer({ rate: undefined, requests: 500, timeMs: 20_000, ...pace }, RUNNING));
  return figures;
}

test('with a fixed rate, a stall raises the latency of all requests due during it, not just of one', async () => {
  const stallOnce = (): Store => storeOf((request) => (request === 100 ? sleep(STALL_MS) : undefined));
  const closed = await measured(stallOnce(), {});
  assert.equal(closed.all.count, 500);
  assert.ok(closed.all.maxMs >= STALL_MS - 1, `${closed.all.maxMs}`);
  // Requests were due evenly throughout the stall, so half of them waited for at least half of it.
  const open = await measured(stallOnce(), { rate: 1000 });
  assert.equal(open.all.count, 500);
  const slow = 1 - STALL_MS / 2 / 500;
  assert.ok(open.all.percentileMs(slow * 100) >= STALL_MS / 2 - 5, `${open.all.percentileMs(slow * 100)}`);
  assert.ok(closed.all.percentileMs(slow * 100) < open.all.percentileMs(slow * 100));
});

test('a read that finds no value counts as incorrect only if a write of that key was acknowledged', async () => {
  const forgetful = await measured(
    storeOf((request, values) => (request === 200 ? values.clear() : undefined)),
    {},
    { reads: 1 },
  );
  assert.match(forgetful.wrongExamples[0] ?? '', /^b:\d was written but has no value$/);
  assert.equal(forgetful.wrong, forgetful.missed);
  const figures = new BenchStatistics();
  const options = {
    keys: 10,
    distribution: 'zipfian',
    reads: 1,
    valueBytes: 50,
    pipeline: 4,
    prefix: 'b:',
    verify: true,
    seed: 1,
    retries: 0,
  } as const;
  await new LoadGenerator([storeOf(() => {})], options, figures).run(
    new RequestPacer({ rate: undefined, requests: 50, timeMs: 20_000 }, RUNNING),
  );
  assert.deepEqual([figures.missed, figures.wrong], [50, 0]);
});

test('failed requests are counted by error code, and excluded from the latencies', async () => {
  const figures = await measured(
    storeOf((request) => {
      if (request > 10 && request % 100 === 0) throw new TorcError('unavailable', 'nobody is there');
    }),
    {},
  );
  assert.deepEqual([figures.failed.get('unavailable')?.count, figures.all.count], [5, 495]);
});

test('a request counts as failed only after all its retries have failed', async () => {
  const failing = new Set([20, 30, 31]);
  const store = storeOf((request) => {
    if (failing.has(request)) throw new TorcError('unavailable', 'nobody is there');
  });
  const figures = await measured(store, {}, { retries: 1 });
  assert.deepEqual([figures.retries, figures.failures, figures.all.count], [2, 1, 499]);
});
