/**
 * Loaded into a node with `--import`: records the stalls of its event loop and its garbage collections as lines of
 * JSON. The URL's parameter `folder` says where; the file is named after the process id.
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import { PerformanceObserver } from 'node:perf_hooks';
import { isMainThread } from 'node:worker_threads';
import { MIN_STALL_MS, type Pause, PROBE_WRITE_INTERVAL_MS } from './pause.ts';

const TICK_MS = 2;
const { readSync } = fs;
const accountBytes = Buffer.alloc(128);
let fileCallsMs = 0;
let lines = '';

if (isMainThread) {
  const folder = new URL(import.meta.url).searchParams.get('folder') ?? '.';
  const file = fs.createWriteStream(join(folder, `${process.pid}.jsonl`));
  setInterval(() => {
    file.write(lines);
    lines = '';
  }, PROBE_WRITE_INTERVAL_MS).unref();
  timeFileCalls();
  watchStalls();
  new PerformanceObserver((list) => {
    for (const { startTime, duration } of list.getEntries())
      record({ kind: 'collection', atMs: performance.timeOrigin + startTime, ms: duration });
  }).observe({ entryTypes: ['gc'] });
}

function record(pause: Pause): void {
  lines += `${JSON.stringify(pause)}\n`;
}

/**
 * Wraps every synchronous `fs` function to measure the time spent in it. This identifies waits for the disk, because
 * the kernel's statistics do not say why a thread slept.
 */
function timeFileCalls(): void {
  for (const [name, call] of Object.entries(fs)) {
    if (!name.endsWith('Sync') || typeof call !== 'function') continue;
    const timed = (...args: unknown[]): unknown => {
      // Add this call's duration to `fileCallsMs`, the total time spent in `fs` calls. The new total is computed from
      // the total as it was before this call. A plain `+=` would count time twice when one `fs` function calls another.
      const baseMs = fileCallsMs - performance.now();
      try {
        return Reflect.apply(call, fs, args);
      } finally {
        fileCallsMs = baseMs + performance.now();
      }
    };
    Reflect.set(fs, name, Object.assign(timed, call));
  }
  syncBuiltinESMExports();
}

function watchStalls(): void {
  const account = fs.openSync(`/proc/self/task/${process.pid}/schedstat`, 'r');
  const machine = fs.openSync('/proc/stat', 'r');
  let last = { ...readAccount(account), stolenMs: readStolenMs(machine) };
  setInterval(() => {
    const now = { ...readAccount(account), stolenMs: readStolenMs(machine) };
    const ms = now.atMs - last.atMs;
    if (ms >= MIN_STALL_MS) {
      const ranMs = now.ranMs - last.ranMs;
      const waitedMs = now.waitedMs - last.waitedMs;
      const restMs = Math.max(0, ms - ranMs - waitedMs);
      const diskMs = Math.min(fileCallsMs, restMs);
      // The time spent waiting for a CPU is the thread's wait in the kernel's scheduler, plus the hypervisor's steal
      // time. The kernel reports steal time only as a sum over all CPUs, which can be more than this thread lost. So
      // cap the steal time at the part of the stall that is still unexplained.
      const processorMs = waitedMs + Math.min(now.stolenMs - last.stolenMs, restMs - diskMs);
      record({ kind: 'stall', atMs: performance.timeOrigin + last.atMs, ms, ranMs, processorMs, diskMs });
    }
    fileCallsMs = 0;
    last = now;
  }, TICK_MS).unref();
}

/**
 * Reads the steal time: how long the hypervisor has withheld this machine's CPUs, in steps of 10 ms. See proc_stat(5).
 */
function readStolenMs(machine: number): number {
  const length = readSync(machine, accountBytes, 0, accountBytes.length, 0);
  return 10 * Number(accountBytes.toString('latin1', 0, length).split(/\s+/)[8] ?? 0);
}

/** Reads this thread's scheduler statistics: how long it has run, and how long it has waited for a CPU. */
function readAccount(account: number): Readonly<Record<'atMs' | 'ranMs' | 'waitedMs', number>> {
  for (;;) {
    const atMs = performance.now();
    const length = readSync(account, accountBytes, 0, accountBytes.length, 0);
    // Retry if the thread was preempted between reading the clock and the statistics. Otherwise that wait would be
    // attributed to the wrong stall.
    if (performance.now() - atMs > 1) continue;
    const [ran = 0, waited = 0] = accountBytes.toString('latin1', 0, length).split(' ').map(Number);
    return { atMs, ranMs: ran / 1e6, waitedMs: waited / 1e6 };
  }
}
