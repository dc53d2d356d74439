/** The resources of a process and a folder: memory, disk, bytes written. Read from Linux's /proc. */
import { lstatSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

const blockBytes = 512;

/** Between two looks at whether a process has settled, and how many there are at most. */
const STEP_MS = 100;
const MAX_STEPS = 3000;

/** Disk that a folder's files take up: blocks, so that holes do not count and space written ahead does. */
export function diskBytes(folder: string): number {
  let bytes = 0;
  for (const entry of readdirSync(folder, { withFileTypes: true, recursive: true })) {
    if (!entry.isFile()) continue;
    // A file may go while this counts.
    const stat = lstatSync(join(entry.parentPath, entry.name), { throwIfNoEntry: false });
    bytes += (stat?.blocks ?? 0) * blockBytes;
  }
  return bytes;
}

/** Bytes that this process caused to be written to disks; pages written again before they left memory count once. */
export function writtenBytes(): number {
  return field(readText('/proc/self/io'), 'write_bytes');
}

/** Memory of a process now, and the most that it had; 0 when it is gone. */
export function residentBytes(pid: number): { readonly now: number; readonly peak: number } {
  const status = readText(`/proc/${pid}/status`);
  return { now: field(status, 'VmRSS') * 1024, peak: field(status, 'VmHWM') * 1024 };
}

/** Resolves when the process has neither written nor computed for a while, after five minutes in any case: a large compaction takes long on a busy machine. */
export async function settled(): Promise<void> {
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
 * Bytes that the disk under a folder has written since the machine started, for anybody: so it is the truth only where
 * nobody else writes. The kernel's account of a process is not: it counts a whole folio, up to some hundred KiB, for a
 * few bytes in it. `undefined` where there is no such account.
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
