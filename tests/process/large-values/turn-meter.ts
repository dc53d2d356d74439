/**
 * Measures the CPU time of the main thread in the longest event-loop turn of each node that the test starts later.
 *
 * A preloaded script reads the thread's CPU time, in user and kernel mode, from a timer. Timers run once in each turn,
 * so the difference between two readings covers a whole turn, and at most `INTERVAL_MS` of earlier ones. Unlike the
 * node's stall log, it never joins consecutive long turns.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';

const INTERVAL_MS = 2;

/** Shorter turns are not recorded. */
const MIN_TURN_MS = 10;

const SCRIPT = `
  if (process.argv.includes('start') && require('node:worker_threads').isMainThread) {
    const path = require('node:path').join(__dirname, String(process.pid));
    let lastMs = 0;
    setInterval(() => {
      const { user, system } = process.threadCpuUsage();
      const nowMs = (user + system) / 1000;
      if (nowMs - lastMs >= ${MIN_TURN_MS}) require('node:fs').appendFileSync(path, Math.ceil(nowMs - lastMs) + ' ');
      lastMs = nowMs;
    }, ${INTERVAL_MS}).unref();
  }
`;

export class TurnMeter implements Disposable {
  readonly #folder = mkdtempSync(join(tmpdir(), 'torc-turns-'));
  readonly #nodeOptions = process.env['NODE_OPTIONS'] ?? '';

  constructor() {
    const script = join(this.#folder, 'meter.cjs');
    writeFileSync(script, SCRIPT);
    process.env['NODE_OPTIONS'] = `${this.#nodeOptions} --require ${JSON.stringify(script)}`;
  }

  /**
   * Returns the longest turn since the previous call, in ms. A node's start is always recorded, so this throws for a
   * process that is not being measured.
   */
  takeLongestMs(pid: number): number {
    const path = join(this.#folder, String(pid));
    const turnsMs = readFileSync(path, 'latin1').split(' ').map(Number);
    writeFileSync(path, '');
    return Math.max(...turnsMs);
  }

  [Symbol.dispose](): void {
    process.env['NODE_OPTIONS'] = this.#nodeOptions;
    rmSync(this.#folder, { recursive: true });
  }
}
