/** The resources of a process and a folder: disk space and bytes written. Read from Linux's /proc. */
import { lstatSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { usageOf } from '../usage.ts';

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
  return usageOf([process.pid]).diskBytes;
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
