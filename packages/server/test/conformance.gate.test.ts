/**
 * Runs the conformance suites of the I/O interfaces against the real implementations. The simulated ones pass the same
 * suites.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CLOCK_CASES, type ClockFixture } from '@torc/testkit/conformance/clock';
import { COMPRESSOR_CASES } from '@torc/testkit/conformance/compressor';
import { DISK_CASES } from '@torc/testkit/conformance/disk';
import { EXECUTOR_CASES } from '@torc/testkit/conformance/executor';
import { RANDOM_CASES } from '@torc/testkit/conformance/random';
import type { ConformanceCase } from '@torc/testkit/conformance/suite';
import { SystemClock } from '../src/ports/clock-system.ts';
import { NativeCompressor } from '../src/ports/compressor-native.ts';
import { FencedDisk } from '../src/ports/disk-fence.ts';
import { FsDisk } from '../src/ports/disk-fs.ts';
import { MemoryDisk } from '../src/ports/disk-memory.ts';
import { InlineExecutor } from '../src/ports/executor-inline.ts';
import { WorkerExecutor } from '../src/ports/executor-worker.ts';
import { SystemRandom } from '../src/ports/random-system.ts';
import { createJobs } from './fixtures/executor-conformance-jobs.ts';

function suite<Bench>(name: string, cases: readonly ConformanceCase<Bench>[], make: () => Promise<Bench>): void {
  for (const each of cases) test(`${name}: ${each.name}`, () => each.run(make));
}

const close = async (): Promise<void> => {};
const settle = <T>(work: Promise<T>): Promise<T> => work;

suite('random', RANDOM_CASES, async () => ({ random: new SystemRandom(), close }));
suite('compressor', COMPRESSOR_CASES, async () => ({ compressor: new NativeCompressor(), close }));
suite('compressor in JavaScript', COMPRESSOR_CASES, async () => ({
  compressor: new NativeCompressor({ plain: true }),
  close,
}));
suite('clock', CLOCK_CASES, async () => clockBench());

for (const threads of [1, 2]) {
  suite(`executor with ${threads} thread(s)`, EXECUTOR_CASES, async () => {
    const module = new URL('./fixtures/executor-conformance-jobs.ts', import.meta.url).href;
    const executor = new WorkerExecutor({ module, threads });
    return { executor, settle, close: () => executor.close() };
  });
}

suite('inline executor', EXECUTOR_CASES, async () => {
  const executor = new InlineExecutor(createJobs());
  return { executor, settle, close: () => executor.close() };
});

suite('in-memory disk', DISK_CASES, async () => ({ disk: new MemoryDisk(), settle, close }));
suite('fenced disk', DISK_CASES, async () => ({ disk: new FencedDisk(new MemoryDisk()), settle, close }));

suite('disk', DISK_CASES, async () => {
  const root = mkdtempSync(join(tmpdir(), 'torc-disk-'));
  return { disk: new FsDisk(root), settle, close: async () => rmSync(root, { recursive: true }) };
});

function clockBench(): ClockFixture {
  const clock = new SystemClock();
  const advance = async (ms: number): Promise<void> => {
    const endMs = performance.now() + ms;
    while (performance.now() < endMs) await sleep(1);
    // Wait one more event-loop turn for timers that became due at the very end.
    await sleep(1);
  };
  return {
    clock,
    advance,
    block(ms) {
      const endMs = performance.now() + ms;
      while (performance.now() < endMs);
    },
    async nextUncaughtError(ms) {
      let escaped: unknown;
      process.setUncaughtExceptionCaptureCallback((error) => {
        escaped = error;
      });
      await advance(ms);
      process.setUncaughtExceptionCaptureCallback(null);
      return escaped;
    },
    async close() {
      clock.close();
    },
  };
}
