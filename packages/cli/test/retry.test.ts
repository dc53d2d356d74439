/** Tests the pauses and limits that the CLI's connections share. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backoff, retry } from '../src/retry.ts';

const TWO_RETRIES = { pausesMs: [0, 0] };
const isTransient = (error: unknown): boolean => error instanceof RangeError;

test('without a time limit, there is one retry per configured backoff delay, regardless of elapsed time', (context) => {
  let nowMs = 0;
  context.mock.method(performance, 'now', () => nowMs);
  const backoff = new Backoff({ pausesMs: [10, 20] });
  nowMs = 3_600_000;
  assert.deepEqual([backoff.nextPauseMs(), backoff.nextPauseMs(), backoff.nextPauseMs()], [10, 20, undefined]);
});

test('with a time limit, retries continue with the last backoff delay until the limit has passed', (context) => {
  let nowMs = 0;
  context.mock.method(performance, 'now', () => nowMs);
  const backoff = new Backoff({ pausesMs: [10, 20], timeLimitMs: 100 });
  nowMs = 100;
  assert.deepEqual([backoff.nextPauseMs(), backoff.nextPauseMs(), backoff.nextPauseMs()], [10, 20, 20]);
  nowMs = 101;
  assert.equal(backoff.nextPauseMs(), undefined);
});

test('the last transient error is thrown when the retries are used up', async () => {
  const attempts: boolean[] = [];
  const attempt = (isRetry: boolean): Promise<never> => Promise.reject(new RangeError(`${attempts.push(isRetry)}`));
  await assert.rejects(retry(TWO_RETRIES, isTransient, attempt), { message: '3' });
  assert.deepEqual(attempts, [false, true, true]);
});

test('an error that is not transient is thrown without a retry', async (context) => {
  const attempt = context.mock.fn(() => Promise.reject(new TypeError('permanent')));
  await assert.rejects(retry(TWO_RETRIES, isTransient, attempt), TypeError);
  assert.equal(attempt.mock.callCount(), 1);
});

test('the retry count is reset when a failed attempt has made progress', async () => {
  let count = 0;
  const attempt = async (): Promise<string> => {
    count += 1;
    if (count < 5) throw new RangeError('transient');
    return 'done';
  };
  assert.equal(await retry(TWO_RETRIES, isTransient, attempt, () => Number(count >= 3)), 'done');
});
