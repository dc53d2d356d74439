/** Reads from /proc how much CPU time processes have used, and how many bytes they have written. Linux only. */
import { readFileSync } from 'node:fs';

/** USER_HZ, which is 100 on Linux. */
const TICKS_PER_SECOND = 100;

export interface ResourceUsage {
  readonly cpuSeconds: number;
  /**
   * Bytes written to files and sockets by `write` and related calls. Linux does not count `send` or mapped files here.
   */
  readonly writtenBytes: number;
  /** The part of `writtenBytes` that was destined for the disk. */
  readonly diskBytes: number;
}

export function usageOf(pids: readonly number[]): ResourceUsage {
  let [ticks, writtenBytes, diskBytes] = [0, 0, 0];
  for (const pid of pids) {
    const fields = statFields(pid);
    ticks += Number(fields[11]) + Number(fields[12]);
    const io = readFileSync(`/proc/${pid}/io`, 'utf8');
    writtenBytes += Number(/^wchar: (\d+)/m.exec(io)?.[1]);
    diskBytes += Number(/^write_bytes: (\d+)/m.exec(io)?.[1]);
  }
  return { cpuSeconds: ticks / TICKS_PER_SECOND, writtenBytes, diskBytes };
}

/** Processor time of this process's children that have exited. */
export function childrenCpuSeconds(): number {
  const fields = statFields(process.pid);
  return (Number(fields[13]) + Number(fields[14])) / TICKS_PER_SECOND;
}

/**
 * Returns the fields of `/proc/PID/stat` that follow the program name. The name is in parentheses and may contain
 * spaces, so it is removed before splitting.
 */
function statFields(pid: number): readonly string[] {
  return readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
}

export function usageBetween(before: ResourceUsage, after: ResourceUsage): ResourceUsage {
  return {
    cpuSeconds: after.cpuSeconds - before.cpuSeconds,
    writtenBytes: after.writtenBytes - before.writtenBytes,
    diskBytes: after.diskBytes - before.diskBytes,
  };
}
