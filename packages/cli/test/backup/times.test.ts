/** Tests the times that `torc backup` accepts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseTime, spanText, timeText } from '../../src/backup/times.ts';

const NOW_MS = Date.parse('2027-01-09T23:30:00Z');
const read = (text: string): string => timeText(parseTime(text, NOW_MS, 'Europe/Berlin'));

test('a time is relative, local, or has a zone', () => {
  for (const [text, expected] of Object.entries({
    now: '2027-01-09T23:30:00.000Z',
    '10m ago': '2027-01-09T23:20:00.000Z',
    ' 1 Hour 30s  ago': '2027-01-09T22:29:30.000Z',
    '0:15': '2027-01-09T23:15:00.000Z',
    '14:30 UTC': '2027-01-09T14:30:00.000Z',
    '2026-07-01 14:30:05': '2026-07-01T12:30:05.000Z',
    '2027-01-09T14:30:05.123Z': '2027-01-09T14:30:05.123Z',
    '2027-01-09T14:30:05,123456789-0530': '2027-01-09T20:00:05.123Z',
  }))
    assert.equal(read(text), expected, text);
});

test('a time that is unclear, impossible or in the future is refused', () => {
  for (const text of ['10m', '10 ago', ' ago', '1 month ago', '2027-01-09', '1799500000', '2026-02-30 10:00', '25:00'])
    assert.throws(() => read(text), /expected a time such as/, text);
  for (const text of ['2026-10-25 02:30', '2026-03-29 02:30']) assert.throws(() => read(text), /skipped or repeated/);
  assert.throws(() => read('14:30'), /2027-01-10T13:30:00.000Z, which is in the future/);
});

test('a span has its two largest units', () => {
  assert.deepEqual([0, 59_600, 3_725_000, 86_460_000].map(spanText), ['0s', '1m', '1h 2m', '1d']);
});
