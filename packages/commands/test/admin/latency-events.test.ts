import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LatencyEvents } from '../../src/admin/info/latency-events.ts';
import type { Stall } from '../../src/admin/info/stall-log.ts';

function stall(parts: Record<string, number>): Stall {
  return { wallMs: 1000, durationMs: Object.values(parts).reduce((sum, ms) => sum + ms), parts: Object.entries(parts) };
}

test('every stall is counted, but is an event only if it reaches a threshold above 0', () => {
  const latency = new LatencyEvents();
  latency.addStall(stall({ gc: 30 }));
  latency.thresholdMs = 10;
  latency.addStall(stall({ gc: 9 }));
  latency.addStall(stall({ sync: 8, gc: 2 }));
  assert.deepEqual(
    [...latency.series],
    [['stall-sync', { samples: [{ wallSeconds: 1, latencyMs: 10 }], worstMs: 10 }]],
  );
  assert.deepEqual(latency.stalls.report(4000).split('\n').slice(1), [
    '  gc: 41.0 ms in total, main cause of 2, longest 30.0 ms',
    '  sync: 8.0 ms in total, main cause of 1, longest 10.0 ms',
    'The longest stalls:',
    '  30.0 ms, 3 s ago: gc 30.0 ms',
    '  10.0 ms, 3 s ago: sync 8.0 ms, gc 2.0 ms',
    '  9.0 ms, 3 s ago: gc 9.0 ms',
    '',
  ]);
});

test('the report lists the ten longest stalls, and a reset clears it but not the totals of the metrics', () => {
  const latency = new LatencyEvents();
  for (let ms = 6; ms <= 30; ms += 1) latency.addStall(stall({ gc: ms }));
  const listed = latency.stalls.report(1000).match(/\d+(?=\.0 ms, 0 s ago)/g);
  assert.equal(listed?.join(), '30,29,28,27,26,25,24,23,22,21');
  assert.equal(latency.reset([]), 0);
  assert.match(latency.stalls.report(1000), /^There was no stall/);
  assert.equal(latency.stalls.sinceStart.get('gc')?.count, 25);
});
