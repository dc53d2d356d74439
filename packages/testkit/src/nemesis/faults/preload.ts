/**
 * Loaded with `--import` into each node of a nemesis run, so that the product needs no test hooks. It is controlled by
 * files in the folder NEMESIS_CONTROL, which survive restarts:
 *
 * - `clock`: an offset in ms that is added to the wall clock. The monotonic clock is unaffected, as Torc requires.
 * - `stall`: right after its next write to a data file, the process removes this file and suspends itself.
 * - `routes`: JSON that maps the peer ports of the other nodes to the proxy ports to connect to instead.
 *
 * It appends a line to `pauses` whenever the event loop was blocked for long (see `Pause`).
 */
import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { isMainThread } from 'node:worker_threads';
import { dialProxies } from './dial-proxies.ts';

const LOOK_MS = 50;
const MEASURE_MS = 10;
const MIN_PAUSE_MS = 200;
const STDERR = 2;

const pathOf = (name: string): string => join(process.env['NEMESIS_CONTROL'] ?? '', name);
let offsetMs = 0;
let isArmed = false;

function look(): void {
  try {
    offsetMs = Number(fs.readFileSync(pathOf('clock'), 'utf8'));
    isArmed = fs.existsSync(pathOf('stall'));
  } catch (error) {
    // If the control folder is missing, the fault injector that started this node has exited. The node must not outlive
    // it.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') process.kill(process.pid, 'SIGKILL');
    throw error;
  }
}

function recordPauses(): void {
  const cpuMs = (): number => {
    const { user, system } = process.threadCpuUsage();
    return (user + system) / 1000;
  };
  let [lastMs, lastCpuMs] = [performance.now(), cpuMs()];
  const measure = (): void => {
    const [nowMs, nowCpuMs] = [performance.now(), cpuMs()];
    if (nowMs - lastMs >= MIN_PAUSE_MS) {
      const figures = [performance.timeOrigin + nowMs, nowMs - lastMs, nowCpuMs - lastCpuMs];
      fs.appendFileSync(pathOf('pauses'), `${figures.map(Math.round).join(' ')}\n`);
    }
    [lastMs, lastCpuMs] = [nowMs, nowCpuMs];
  };
  setInterval(measure, MEASURE_MS).unref();
}

function shiftClock(): void {
  const { now } = Date;
  Date.now = (): number => now() + offsetMs;
}

function stallInWrites(): void {
  for (const name of ['write', 'writeSync'] as const) {
    const write = fs[name] as (descriptor: number, ...rest: unknown[]) => unknown;
    const stalling = (descriptor: number, ...rest: unknown[]): unknown => {
      const result = write(descriptor, ...rest);
      if (isArmed && descriptor > STDERR && fs.fstatSync(descriptor).isFile()) stall();
      return result;
    };
    Object.assign(fs, { [name]: stalling });
  }
}

function stall(): void {
  isArmed = false;
  try {
    fs.unlinkSync(pathOf('stall'));
  } catch {
    // The test asks this process to suspend itself by creating the `stall` file, and cancels that request by deleting
    // it. The file is already gone, so the request was cancelled. Do not suspend, because the test would never send
    // SIGCONT.
    return;
  }
  process.kill(process.pid, 'SIGSTOP');
}

if (isMainThread) {
  look();
  setInterval(look, LOOK_MS).unref();
  recordPauses();
  shiftClock();
  stallInWrites();
  dialProxies(fs.readFileSync(pathOf('routes'), 'utf8'));
  syncBuiltinESMExports();
}
