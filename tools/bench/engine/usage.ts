/** The resources of a process and a folder: memory, disk, bytes written. Read from Linux's /proc. */
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const blockBytes = 512;

/** Interval between checks for whether the process is idle. `MAX_STEPS` limits the number of checks. */
const STEP_MS = 100;
const MAX_STEPS = 3000;

/**
 * Returns a folder's disk usage from its allocated blocks, which excludes the gaps in sparse files and includes
 * preallocated space.
 */
export function diskBytes(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    // A file may be deleted during the count.
    const stat = lstatSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false });
    bytes += (stat?.blocks ?? 0) * blockBytes;
  }
  return bytes;
}

/** Bytes that this process caused to be written to disk. A page that is modified again before writeback counts once. */
export function writtenBytes(): number {
  return field(readText('/proc/self/io'), 'write_bytes');
}

/** Returns a process's current and peak resident memory, or zeros if it has exited. */
export function residentBytes(pid: number): { readonly now: number; readonly peak: number } {
  const status = readText(`/proc/${pid}/status`);
  return { now: field(status, 'VmRSS') * 1024, peak: field(status, 'VmHWM') * 1024 };
}

/**
 * Resolves once the process has been idle for a while, or after five minutes: a large compaction is slow on a busy
 * machine.
 */
export async function waitUntilIdle(): Promise<void> {
  let quiet = 0;
  let last = { written: writtenBytes(), cpu: process.cpuUsage() };
  for (let step = 0; step < MAX_STEPS && quiet < 3; step += 1) {
    await sleep(STEP_MS);
    const now = { written: writtenBytes(), cpu: process.cpuUsage() };
    const cpuMs = (now.cpu.user + now.cpu.system - last.cpu.user - last.cpu.system) / 1000;
    quiet = now.written === last.written && cpuMs < STEP_MS / 10 ? quiet + 1 : 0;
    last = now;
  }
}

/**
 * Returns the bytes written since boot to the device that holds `folder`, or `undefined` if unavailable. The count
 * includes all processes, so it is accurate only on an otherwise idle device.
 *
 * This count is needed because the kernel's per-process counter is too high. When a process changes a few bytes, that
 * counter adds the size of the whole page-cache unit (folio), which can be several hundred KiB.
 */
export function deviceWrittenBytes(folder: string): number | undefined {
  const { dev } = lstatSync(folder);
  const name = `${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
  const sectors = readText(`/sys/dev/block/${name}/stat`).trim().split(/\s+/)[6];
  return sectors === undefined ? undefined : Number(sectors) * blockBytes;
}

function readText(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (error instanceof Error && 'code' in error) return '';
    throw error;
  }
}

function field(text: string, name: string): number {
  return Number(new RegExp(`^${name}:\\s*(\\d+)`, 'm').exec(text)?.[1] ?? 0);
}
