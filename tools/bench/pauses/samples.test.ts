import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Stall, summarise } from './pause.ts';
import { parsePerfSamples, annotateStalls } from './samples.ts';

test('an event-loop stall excludes gaps between perf samples, unless perf was not recording at the time', () => {
  const times = [0, 101, 102, 138, 139, ...Array.from({ length: 40 }, (_, n) => 200.5 + n), 300];
  const script = times.map((ms) => `  7 ${ms / 1000}:  ffff work\n 77 ${ms / 1000}:  ffff other\n`).join('');
  const stallAt = (atMs: number): Stall => ({ kind: 'stall', atMs, ms: 40, ranMs: 40, processorMs: 0, diskMs: 0 });
  const { stalls } = summarise(annotateStalls([stallAt(100), stallAt(200), stallAt(400)], parsePerfSamples(script, 7)));
  assert.deepEqual(
    stalls.map(({ atMs, ownMs, mostlyIn }) => [atMs, ownMs, mostlyIn]),
    [
      [200, 40, '40 of 40: work'],
      [400, 40, undefined],
      [100, 7, '4 of 4: work'],
    ],
  );
});
