/** Provides the administrative commands with facts about the process and its machine. */
import { randomBytes } from 'node:crypto';
import { machine, release, totalmem, type } from 'node:os';
import process from 'node:process';
import type { ProcessInfo } from '@torc/commands/admin/admin-server';

export function processInfo(): ProcessInfo {
  let peakBytes = 0;
  const usedBytes = (): number => {
    const { heapUsed, external } = process.memoryUsage();
    peakBytes = Math.max(peakBytes, heapUsed + external);
    return heapUsed + external;
  };
  return {
    residentBytes: () => process.memoryUsage.rss(),
    usedBytes,
    peakUsedBytes: () => peakBytes,
    systemBytes: totalmem,
    processId: () => process.pid,
    platform: () => ({ os: `${type()} ${release()} ${machine()}`, archBits: /64|s390x/.test(machine()) ? 64 : 32 }),
    secureRandomBytes: (count) => randomBytes(count),
    cpuSeconds: () => {
      const { user, system } = process.cpuUsage();
      return { user: user / 1e6, system: system / 1e6 };
    },
  };
}
