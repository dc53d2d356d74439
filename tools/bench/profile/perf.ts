/** Runs Linux's `perf`, and provides the Node flags that it needs. */
import { execFile, spawnSync } from 'node:child_process';
import { rmSync } from 'node:fs';
import { promisify } from 'node:util';

/**
 * Node flags that make V8 write a symbol map of its compiled functions, for `perf`. `--logfile=+` sends V8's own log
 * to a temporary file.
 */
export const PERF_FLAGS: readonly string[] = ['--perf-basic-prof', '--logfile=+', '--no-logfile-per-isolate'];

export function requirePerf(): void {
  if (spawnSync('perf', ['--version']).status !== 0) throw new Error('it needs perf (Debian: linux-perf)');
}

export interface PerfRecordOptions {
  readonly pids: readonly number[];
  readonly perSecond: number;
  readonly seconds: number;
  readonly file: string;
}

/** Runs `perf record`. Samples are taken by a timer while a thread runs. */
export async function perfRecord({ pids, perSecond, seconds, file }: PerfRecordOptions): Promise<void> {
  for (const pid of pids) namesOf.add(pid);
  const sampling = ['--event=cpu-clock', `--freq=${perSecond}`, '--no-buildid', '--quiet'];
  await runPerf('record', ...sampling, '--pid', pids.join(), '--output', file, '--', 'sleep', String(seconds));
}

export async function runPerf(...args: readonly string[]): Promise<string> {
  return (await promisify(execFile)('perf', args, { maxBuffer: 500 * 1024 * 1024 })).stdout;
}

/** Removes the checkout's path from a `perf` symbol name. */
export function shortSymbolName(symbol: string): string {
  return symbol.replace(/file:\S*\/packages\//, '');
}

const namesOf = new Set<number>();
process.on('exit', () => {
  for (const pid of namesOf) rmSync(`/tmp/perf-${pid}.map`, { force: true });
});
