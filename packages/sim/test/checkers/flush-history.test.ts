import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  checkFlushedHint,
  checkFlushHistory,
  type StampedCall,
  type TimedCall,
} from '../../src/checkers/flush-history.ts';

/** `a` is written from 0 to 1 ms, and `b` from 2 to 3 ms. Both are read from 10 to 11 ms. */
function verdictOf(a: string | undefined, b: string | undefined, ...flushes: TimedCall[]): string {
  const writes = ['a', 'b'].map((key, at) => ({
    key,
    value: key,
    sentMs: 2 * at,
    endedMs: 2 * at + 1,
    outcome: 'applied' as const,
  }));
  const reads = [{ sentMs: 10, endedMs: 11, values: new Map(Object.entries({ a, b })) }];
  return checkFlushHistory({ writes, flushes, reads }) ?? 'legal';
}

const SUCCEEDED: TimedCall = { sentMs: 5, endedMs: 6, outcome: 'applied' };
const FAILED: TimedCall = { ...SUCCEEDED, outcome: 'unknown' };

test('a failed flush may have deleted all keys or none, and an earlier one only the older key', () => {
  assert.equal(verdictOf('a', 'b', FAILED), 'legal');
  assert.equal(verdictOf(undefined, undefined, FAILED), 'legal');
  assert.equal(verdictOf(undefined, 'b', { ...SUCCEEDED, sentMs: 1.2, endedMs: 1.5 }), 'legal');
});

test('revived, lost, spared and invented values are violations', () => {
  assert.match(verdictOf(undefined, 'b', SUCCEEDED), /b has the value b after a flush/);
  assert.match(verdictOf(undefined, 'b'), /a has lost/);
  assert.match(verdictOf('a', undefined, FAILED), /spared a/);
  assert.match(verdictOf('a', 'a'), /never given/);
});

test('a hint must be gone after a later flush, and stay after an earlier one, unless the clocks explain it', () => {
  const at = (ms: number): StampedCall => ({
    sentMs: ms,
    endedMs: ms,
    minStampMs: ms - 500,
    maxStampMs: ms + 500,
    outcome: 'applied',
  });
  const verdicts = (flushMs: number): boolean[] =>
    [true, false].map((isPresent) => checkFlushedHint('k', at(10_000), isPresent, [at(flushMs)]) === undefined);
  assert.deepEqual(verdicts(1000), [true, false]);
  assert.deepEqual(verdicts(9500), [true, true]);
  assert.deepEqual(verdicts(10_500), [true, true]);
  assert.deepEqual(verdicts(12_000), [false, true]);
});
