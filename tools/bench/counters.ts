/** Reads counters of running servers: the kernel's from /proc (Linux only), and Torc's from its metrics port. */
import { readdirSync, readFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { usageOf } from './usage.ts';

/** Values by name. A metric's name has no labels: the series of one metric are added up. */
export type Counters = Readonly<Record<string, number>>;

export type ProcessCounters = Readonly<
  Record<
    'mainCpuUs' | 'otherCpuUs' | 'mainRunQueueUs' | 'contextSwitches' | 'readCalls' | 'writeCalls' | 'diskBytes',
    number
  >
>;

export function readProcessCounters(pid: number): ProcessCounters {
  const [runNs = 0, waitNs = 0] = readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ').map(Number);
  // The process's total has a coarser unit than the times of its threads, but it includes threads that have exited.
  const { cpuSeconds, diskBytes } = usageOf([pid]);
  const io = readFileSync(`/proc/${pid}/io`, 'utf8');
  return {
    mainCpuUs: runNs / 1000,
    otherCpuUs: cpuSeconds * 1e6 - runNs / 1000,
    mainRunQueueUs: waitNs / 1000,
    contextSwitches: readdirSync(`/proc/${pid}/task`).reduce((sum, thread) => sum + switchesOf(pid, thread), 0),
    readCalls: fieldOf(io, 'syscr'),
    writeCalls: fieldOf(io, 'syscw'),
    diskBytes,
  };
}

export function readResidentBytes(pid: number): { readonly current: number; readonly peak: number } {
  const status = readFileSync(`/proc/${pid}/status`, 'utf8');
  return { current: 1024 * fieldOf(status, 'VmRSS'), peak: 1024 * fieldOf(status, 'VmHWM') };
}

/** Uses `node:http`, because `fetch` compiles WebAssembly in the background, which would disturb a measurement. */
export async function readMetrics(port: number): Promise<Counters> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get({ host: '127.0.0.1', port, path: '/metrics', agent: false }, resolve).on('error', reject);
  });
  const page = await text(response);
  if (response.statusCode !== 200) throw new Error(`/metrics on port ${port} returned status ${response.statusCode}`);
  return parseMetrics(page);
}

/** Parses Prometheus's text format. The buckets of histograms are left out. */
export function parseMetrics(page: string): Counters {
  const series = [...page.matchAll(/^(\w+)(?:\{.*\})? (\S+)$/gm)].filter(([, name]) => !name?.endsWith('_bucket'));
  return sumOf(series.map(([, name = '', value]) => ({ [name]: Number(value) })));
}

export function sumOf(parts: readonly Counters[]): Counters {
  const sum: Record<string, number> = {};
  for (const [name, value] of parts.flatMap((part) => Object.entries(part))) sum[name] = (sum[name] ?? 0) + value;
  return sum;
}

/** Returns the increase of each counter per operation. Torc's gauges are left out. */
export function increasePerOperation(before: Counters, after: Counters, operations: number): Counters {
  const counters = Object.entries(after).filter(([name]) => /^(?!torc_)|_(total|count|sum)$/.test(name));
  return Object.fromEntries(counters.map(([name, value]) => [name, (value - (before[name] ?? 0)) / operations]));
}

function switchesOf(pid: number, thread: string): number {
  try {
    const status = readFileSync(`/proc/${pid}/task/${thread}/status`, 'utf8');
    return fieldOf(status, 'voluntary_ctxt_switches') + fieldOf(status, 'nonvoluntary_ctxt_switches');
  } catch (error) {
    // The thread has exited since the directory was listed.
    if (['ENOENT', 'ESRCH'].includes((error as NodeJS.ErrnoException).code ?? '')) return 0;
    throw error;
  }
}

function fieldOf(file: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s+(\\d+)`, 'm').exec(file)?.[1]);
}
