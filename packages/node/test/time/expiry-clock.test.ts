import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ExpiryClock } from '../../src/time/expiry-clock.ts';

test('a process pause between the wall and monotonic clock readings does not put the expiry clock ahead', () => {
  let [nowMs, pauseMs] = [0, 0];
  const read = (): number => {
    const readMs = nowMs;
    nowMs += pauseMs;
    pauseMs = 0;
    return readMs;
  };
  const clock = new ExpiryClock({ monotonicMs: read, wallMs: read }, 0);
  pauseMs = 3000;
  clock.wallMs();
  assert.equal(clock.wallMs(), nowMs);
});
