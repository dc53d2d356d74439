/** What processes have used so far, of the machine's processors and in bytes written: from /proc, so Linux alone. */
import { readFileSync } from 'node:fs';

/** USER_HZ, which is 100 on every Linux that there is. */
const TICKS_PER_SECOND = 100;

export interface Usage {
  readonly cpuSeconds: number;
  /** To files and sockets, by `write` and its kin: Linux counts neither `send` nor mapped files here. */
  readonly writtenBytes: number;
  /** Of that, what was to reach the disk. */
  readonly diskBytes: number;
}

export function usageOf(pids: readonly number[]): Usage {
  let [ticks, writtenBytes, diskBytes] = [0, 0, 0];
  for (const pid of pids) {
    // The name, in brackets, may hold blanks: fields are counted behind it.
    const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ').at(-1)?.split(' ') ?? [];
    ticks += Number(fields[11]) + Number(fields[12]);
    const io = readFileSync(`/proc/${pid}/io`, 'utf8');
    writtenBytes += Number(/^wchar: (\d+)/m.exec(io)?.[1]);
    diskBytes += Number(/^write_bytes: (\d+)/m.exec(io)?.[1]);
  }
  return { cpuSeconds: ticks / TICKS_PER_SECOND, writtenBytes, diskBytes };
}

export function usedBetween(before: Usage, after: Usage): Usage {
  return {
    cpuSeconds: after.cpuSeconds - before.cpuSeconds,
    writtenBytes: after.writtenBytes - before.writtenBytes,
    diskBytes: after.diskBytes - before.diskBytes,
  };
}
