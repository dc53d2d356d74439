/**
 * Tests the failure detection steps from a stalled heartbeat counter to `convict`, and how delays of the local node
 * extend them.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LocalHealth } from '../../src/failure/local-health.ts';
import { type HeartbeatVerdict, HeartbeatMonitor } from '../../src/failure/heartbeat-monitor.ts';

/** Returns the duration of silence, in ms, at which each `HeartbeatVerdict` is first reached. */
function steps(
  intervals: readonly number[],
  stretch: number,
  isConfirmed: boolean,
): Partial<Record<HeartbeatVerdict, number>> {
  const watch = new HeartbeatMonitor(0, 250);
  let lastMs = 0;
  for (const ms of intervals) watch.onHeartbeat((lastMs += ms));
  const began: Partial<Record<HeartbeatVerdict, number>> = {};
  for (let ms = 0; ms < 60_000; ms += 250) began[watch.evaluate(lastMs + ms, stretch, isConfirmed)] ??= ms;
  return began;
}

const PUNCTUAL = Array.from({ length: 40 }, () => 250);

test('when regular heartbeats stop, a member is probed at 1 s, suspected at 1.5 s and down at 4 s', () => {
  assert.deepEqual(steps(PUNCTUAL, 1, true), { calm: 0, probe: 1000, accuse: 1500, convict: 4000 });
});

test('a member suspected by only one node gets four times as long before it is declared down', () => {
  assert.equal(steps(PUNCTUAL, 1, false).convict, 11_500);
});

test('a member whose heartbeats come irregularly is suspected later', () => {
  const irregular = PUNCTUAL.map((ms, at) => (at % 4 === 0 ? 1000 : ms));
  assert.equal(steps(irregular, 1, true).probe, 2250);
});

test('a timeout multiplier above 1 delays every stage of failure detection', () => {
  assert.deepEqual(steps(PUNCTUAL, 2, true), { calm: 0, probe: 1750, accuse: 2750, convict: 7750 });
});

test('a one-minute pause of this node counts as only 500 ms of peer silence, and briefly lengthens timeouts', () => {
  const health = new LocalHealth(0, 250);
  health.tick(250);
  assert.deepEqual([health.awakeMs(250), health.timeoutMultiplier], [250, 1]);
  assert.equal(health.awakeMs(60_000), 750);
  health.tick(60_000);
  assert.deepEqual([health.awakeMs(60_000), health.timeoutMultiplier], [750, 8]);
  for (let round = 1; round <= 20; round += 1) health.tick(60_000 + 250 * round);
  assert.equal(health.timeoutMultiplier, 1);
});
