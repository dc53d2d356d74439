/** Describes the machine on which a benchmark runs, so that its results can be interpreted. */
import { spawnSync } from 'node:child_process';
import { closeSync, fdatasyncSync, openSync, readFileSync, realpathSync, unlinkSync, writeSync } from 'node:fs';
import { cpus, loadavg, release, totalmem } from 'node:os';
import { join } from 'node:path';
import { percentile } from './statistics.ts';

export interface Machine {
  readonly cores: number;
  readonly model: string;
  readonly memoryGiB: number;
  readonly kernel: string;
  readonly runtime: string;
  readonly redis: string;
  readonly filesystem: Filesystem;
  /** Latency of a 4 KiB append followed by `fdatasync`, in the folder where the servers keep their data. */
  readonly fdatasync: { readonly p50Micros: number; readonly p99Micros: number };
  /** The one-minute load average before the benchmark. Above a few tenths, something else was running. */
  readonly loadBefore: number;
}

export interface Filesystem {
  readonly type: string;
  readonly device: string;
  readonly mountedAt: string;
}

const syncs = 300;
const syncBytes = 4096;
const inMemory = new Set(['tmpfs', 'ramfs']);

export function describeMachine(dataRoot: string, redisServer = 'redis-server'): Machine {
  const processors = cpus();
  return {
    cores: processors.length,
    model: processors[0]?.model.trim() ?? 'unknown',
    memoryGiB: Math.round(totalmem() / 2 ** 30),
    kernel: release(),
    runtime: `Node ${process.version}`,
    redis: versionOf(redisServer) ?? 'not installed',
    filesystem: filesystemOf(dataRoot),
    fdatasync: measureSync(dataRoot),
    loadBefore: loadavg()[0] ?? 0,
  };
}

/** Returns the program's version, or `undefined` if it is not installed. */
export function versionOf(program: string): string | undefined {
  const { status, stdout } = spawnSync(program, ['--version'], { encoding: 'utf8' });
  return status === 0 ? /\d+(?:\.\d+)*/.exec(stdout)?.[0] : undefined;
}

/** Throws for an in-memory file system, where syncs are free and results for durable writes would be meaningless. */
export function assertRealDisk(folder: string): void {
  const { type, mountedAt } = filesystemOf(folder);
  if (!inMemory.has(type)) return;
  throw new Error(`${folder} is on ${type} (mounted at ${mountedAt}), which keeps nothing: name a folder with --dir`);
}

/** Finds the mount that contains the folder: the one with the longest path, or the later of two with the same path. */
function filesystemOf(folder: string): Filesystem {
  const path = realpathSync(folder);
  let found: Filesystem = { type: 'unknown', device: 'unknown', mountedAt: '' };
  for (const line of readFileSync('/proc/self/mountinfo', 'utf8').split('\n')) {
    const [left = '', right = ''] = line.split(' - ');
    const mountedAt = (left.split(' ')[4] ?? '').replaceAll('\\040', ' ');
    if (mountedAt === '' || mountedAt.length < found.mountedAt.length) continue;
    const inside = mountedAt === '/' || path === mountedAt || path.startsWith(`${mountedAt}/`);
    const [type = 'unknown', device = 'unknown'] = right.split(' ');
    if (inside) found = { type, device, mountedAt };
  }
  return found;
}

function measureSync(folder: string): Machine['fdatasync'] {
  const file = join(folder, 'sync-probe');
  const fd = openSync(file, 'w');
  const block = Buffer.alloc(syncBytes, 1);
  const micros: number[] = [];
  try {
    for (let sync = 0; sync < syncs; sync++) {
      const before = process.hrtime.bigint();
      writeSync(fd, block);
      fdatasyncSync(fd);
      micros.push(Number(process.hrtime.bigint() - before) / 1000);
    }
  } finally {
    closeSync(fd);
    unlinkSync(file);
  }
  return { p50Micros: Math.round(percentile(micros, 0.5)), p99Micros: Math.round(percentile(micros, 0.99)) };
}
