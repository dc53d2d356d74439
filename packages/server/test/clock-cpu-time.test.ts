/** The CPU time by which a script counts as long must not include compactions or other work of other threads. */
import assert from 'node:assert/strict';
import { pbkdf2 } from 'node:crypto';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { SystemClock } from '../src/ports/clock-system.ts';

test('without process.threadCpuUsage, as in Node 20, the CPU time omits other threads', {
  skip: process.platform !== 'linux',
}, async (t) => {
  Reflect.deleteProperty(process, 'threadCpuUsage');
  const clock = new SystemClock();
  t.after(() => clock.close());
  const [beganMs, usage] = [clock.cpuMs(), process.cpuUsage()];
  while (process.cpuUsage(usage).user < 300_000) await promisify(pbkdf2)('password', 'salt', 100_000, 32, 'sha256');
  const usedMs = clock.cpuMs() - beganMs;
  assert.ok(usedMs > 0 && usedMs < 150, `the clock counted ${usedMs} ms`);
});
