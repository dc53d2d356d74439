/** The CPU time by which a script counts as long must not include compactions or other work of other threads. */
import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { SystemClock } from '../src/ports/clock-system.ts';

test('the CPU time omits other threads', async (t) => {
  const clock = new SystemClock();
  t.after(() => clock.close());
  const jobs: Promise<Buffer>[] = [];
  const sleeper = new Int32Array(new SharedArrayBuffer(4));
  const [beganMs, usage] = [clock.cpuMs(), process.cpuUsage()];
  while (process.cpuUsage(usage).user < 300_000) {
    jobs.push(promisify(pbkdf2)('password', 'salt', 100_000, 32, 'sha256'));
    // Block the event loop, or the clock would count the pending work of other tests in this process.
    Atomics.wait(sleeper, 0, 0, 50);
  }
  const usedMs = clock.cpuMs() - beganMs;
  await Promise.all(jobs);
  assert.ok(usedMs > 0 && usedMs < 150, `the clock counted ${usedMs} ms`);
});
