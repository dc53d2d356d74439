/** Tests access rates and latencies across the meter's two windows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HeatMeter, type SampledKey, partitionHeat } from '../../src/balancing/heat-meter.ts';

const A: SampledKey = { db: 0, slot: 1, name: 'a', access: 'write' };
const LONG: SampledKey = { db: 0, slot: 2, name: undefined, access: 'copy' };

test('a steady load reports a constant rate, which drops to zero ten seconds after the load ends', () => {
  const meter = new HeatMeter(0);
  for (let nowMs = 0; nowMs < 30_000; nowMs += 10) {
    if (nowMs >= 1000) assert.equal(Math.round(meter.commandsPerSecond(nowMs)), 800);
    meter.add([A, LONG], 8, 8, nowMs);
  }
  assert.deepEqual(meter.keys(30_000), [{ name: 'a', perSecond: 800 }]);
  assert.deepEqual(partitionHeat(meter.slots(30_000), { partitionAt: () => 7 }), [
    { partition: 7, write: 800, read: 0, copy: 800 },
  ]);
  assert.deepEqual([meter.commandsPerSecond(40_000), meter.keys(40_000), [...meter.slots(40_000)]], [0, [], []]);
});

test('a full hot-key table ignores keys that are sampled once, and admits a key at its second sample', () => {
  const meter = new HeatMeter(0);
  for (let slot = 2; slot < 5000; slot += 1) meter.add([{ ...A, slot, name: `cold ${slot}` }], 1, 1, 0);
  for (let count = 0; count < 10; count += 1) meter.add([A], 1, 1, 0);
  const [hottest, ...cold] = meter.keys(0);
  assert.deepEqual(hottest, { name: 'a', perSecond: 9 });
  assert.ok(cold.every(({ name }) => Number(name.slice('cold '.length)) < 514));
  assert.equal([...meter.slots(0)].length, 4999);
});

test('the p99 latency is reported as 0 until there are 100 samples', () => {
  const meter = new HeatMeter(0);
  meter.addLatency(900, 0);
  assert.equal(meter.p99Ms(0), 0);
  for (let waitMs = 1; waitMs < 200; waitMs += 1) meter.addLatency(waitMs, 0);
  assert.equal(meter.p99Ms(0), 198);
});
