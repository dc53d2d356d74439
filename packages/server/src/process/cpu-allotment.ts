/** Describes the CPU time that this process may get, so that members can tell whether another one would get more. */
import { createHash } from 'node:crypto';
import { getPriority } from 'node:os';
import type { ThreadWaits } from '@torc/base/ports/clock';
import { cgroupCpuLimits, cgroupMounts } from './cgroup-limits.ts';
import { fallbackOnSystemError } from './error-code.ts';
import { defaultMachineId } from './machine-id.ts';
import { readTextOrEmpty } from './text-file.ts';

export type CpuAllotment = Pick<ThreadWaits, 'cpuPool' | 'cpuQuotaPercent'>;

/** The scheduling policy's position in `/proc/self/stat`, counted from the field after the program's name. */
const POLICY_FIELD = 38;

let mounts: readonly string[] | undefined;

/** Reads about ten small files. An operator can change the result while the process runs. */
export function readCpuAllotment(): CpuAllotment {
  const cores = /^Cpus_allowed_list:(.*)$/m.exec(readTextOrEmpty('/proc/self/status'))?.[1];
  const policy = readTextOrEmpty('/proc/self/stat').split(') ').at(-1)?.split(' ')[POLICY_FIELD];
  const { quotaPercent, weights } = cgroupCpuLimits('/', (mounts ??= cgroupMounts()));
  const terms = [defaultMachineId(), cores, policy, fallbackOnSystemError(0, getPriority), quotaPercent, weights];
  return { cpuPool: createHash('sha256').update(terms.join()).digest().readUInt32LE(), cpuQuotaPercent: quotaPercent };
}
