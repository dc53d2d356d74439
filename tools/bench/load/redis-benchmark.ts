/** Runs redis-benchmark once and reads its result. It exits at the first error reply, but does not check values. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

export interface BenchmarkLoad {
  /** One of the program's own tests, or the words of any command, in which `__rand_int__` is a number below `keys`. */
  readonly command: 'SET' | 'GET' | readonly string[];
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly connections: number;
  readonly keys: number;
  readonly requests: number;
}

export interface BenchmarkResult {
  readonly opsPerSec: number;
  /**
   * The median latency, measured from sending a whole pipeline to receiving its reply. `p99Ms` is the 99th percentile.
   */
  readonly p50Ms: number;
  readonly p99Ms: number;
}

const TIMEOUT_MS = 120_000;
const run = promisify(execFile);

export async function runRedisBenchmark(
  program: string,
  port: number,
  load: BenchmarkLoad,
  flags: readonly string[] = [],
): Promise<BenchmarkResult> {
  const { command, connections, valueBytes, pipeline, keys, requests } = load;
  const address = ['-h', '127.0.0.1', '-p', String(port), ...flags];
  const shape = ['-c', String(connections), '-d', String(valueBytes), '-P', String(pipeline), '-r', String(keys)];
  const words = typeof command === 'string' ? ['-t', command.toLowerCase()] : command;
  const args = [...address, ...shape, '-n', String(requests), '--csv', ...words];
  const { stdout } = await run(program, args, { timeout: TIMEOUT_MS, killSignal: 'SIGKILL' });
  return readCsv(stdout, typeof command === 'string' ? command : command.join(' '));
}

/** The output has a heading and then one row for each command, with every cell quoted. */
function readCsv(text: string, command: string): BenchmarkResult {
  const rows = text.split('\n').map((line) => [...line.matchAll(/"([^"]*)"/g)].map((match) => match[1] ?? ''));
  const heading = rows.find(([first]) => first === 'test') ?? [];
  const row = rows.find(([first]) => first === command);
  const cell = (name: string): number => {
    const value = Number(row?.[heading.indexOf(name)]);
    if (!(value >= 0)) throw new Error(`redis-benchmark printed no ${name} for ${command}:\n${text}`);
    return value;
  };
  return { opsPerSec: cell('rps'), p50Ms: cell('p50_latency_ms'), p99Ms: cell('p99_latency_ms') };
}
