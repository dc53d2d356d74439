/** Tests the text of the progress display. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { progressText } from '../src/work-progress.ts';

const MIB = 1024 * 1024;
const NOW = new Date(2026, 0, 1, 14, 4, 55);

test('the progress line shows the percentage, rate and estimated end time, with a bar only on a terminal', () => {
  const state = { doneBytes: 256 * MIB, totalBytes: 1024 * MIB, detail: '7 keys' };
  assert.equal(
    progressText('importing', state, 4000, NOW, false),
    'importing: 25 %, 256 MiB of 1.0 GiB, 64.0 MiB/s, 12 s left, until 14:05, 7 keys',
  );
  assert.equal(
    progressText('importing', state, 4000, NOW, true),
    'importing: [####............] 25 %, 64.0 MiB/s, 12 s left, until 14:05, 7 keys',
  );
});

test('the progress line omits the estimated end time if the total is unknown or nothing is done yet', () => {
  assert.equal(progressText('reading', { doneBytes: 2 * MIB }, 1000, NOW, true), 'reading: 2.0 MiB, 2.0 MiB/s');
  assert.equal(
    progressText('reading', { doneBytes: 0, totalBytes: 10 }, 0, NOW, false),
    'reading: 0 %, 0 B of 10 B, 0 B/s',
  );
});
