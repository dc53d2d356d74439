/**
 * Reads the limits of the process's control group on Linux. `process.constrainedMemory` is not enough: it ignores
 * the limits of parent groups, and takes the soft limit of cgroup v1, which is only a reservation, for a limit.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

const NUMBER = /^(\d+)$/m;

/** The files of a group that hold a memory limit, each with the pattern that finds it. */
const MEMORY_LIMITS: Readonly<Record<string, RegExp>> = {
  // Version 1. The second includes the parents that a container cannot see.
  'memory.limit_in_bytes': NUMBER,
  'memory.stat': /^hierarchical_memory_limit (\d+)$/m,
  // Version 2. Above `memory.high` the kernel throttles the process heavily. `memory.low` and `memory.min` only
  // reserve.
  'memory.max': NUMBER,
  'memory.high': NUMBER,
};

/**
 * Returns the lowest limit of the group and its parents, which is huge or infinite if there is none. Returns
 * `undefined` if the group cannot be found. `root` is the root of the file system.
 */
export function cgroupMemoryLimitBytes(root = '/'): number | undefined {
  const limits = groupsOf('memory', root, cgroupMounts(root)).flatMap((read) =>
    Object.entries(MEMORY_LIMITS).map(([name, pattern]) => Number(pattern.exec(read(name))?.[1] ?? Infinity)),
  );
  return limits.length === 0 ? undefined : Math.min(...limits);
}

/**
 * Returns the lowest CPU quota of the group and its parents, as a percentage of one core or 0 if there is none, and
 * their weights as text.
 */
export function cgroupCpuLimits(
  root = '/',
  mounts: readonly string[] = cgroupMounts(root),
): { readonly quotaPercent: number; readonly weights: string } {
  const groups = groupsOf('cpu', root, mounts);
  const quotas = groups.map((read) => {
    const text = read('cpu.max') || `${read('cpu.cfs_quota_us')} ${read('cpu.cfs_period_us')}`;
    const [, quota, period] = /^(\d+)\s+(\d+)/.exec(text) ?? [];
    return quota === undefined ? Infinity : Math.ceil((100 * Number(quota)) / Number(period));
  });
  const lowest = Math.min(...quotas);
  const weights = groups.map((read) => (read('cpu.weight') || read('cpu.shares')).trim()).join();
  return { quotaPercent: Number.isFinite(lowest) ? lowest : 0, weights };
}

/** The control groups' lines of the mount table. Reading it is slow on a host of containers, which has thousands. */
export function cgroupMounts(root = '/'): string[] {
  const lines = textOrEmpty(join(root, 'proc/self/mountinfo')).split('\n');
  return lines.filter((line) => line.includes(' - cgroup'));
}

/** Returns a function for the group and each of its parents, which reads one of their files. */
function groupsOf(controller: 'cpu' | 'memory', root: string, mounts: readonly string[]): ((name: string) => string)[] {
  const read = (...path: string[]): string => textOrEmpty(join(root, ...path));
  const groups = read('proc/self/cgroup');
  // If both versions are mounted and v1 lists the controller, v2 does not have it.
  const v1 = new RegExp(`^\\d+:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)$`, 'm').exec(groups)?.[1];
  const group = v1 ?? /^0::(.*)$/m.exec(groups)?.[1];
  if (group === undefined) return [];
  const mount = v1 === undefined ? / - cgroup2 / : new RegExp(` - cgroup \\S+ \\S*\\b${controller}\\b`);
  const folders = mounts.filter((line) => mount.test(line)).flatMap((line) => foldersOf(group, line));
  return folders.map((folder) => (name) => read(folder, name));
}

/** The folders of the group and its parents in one mount. A container may mount only a subtree of the hierarchy. */
function foldersOf(group: string, mountLine: string): string[] {
  const [subtree = '', mountPoint = ''] = mountLine.split(' ').slice(3, 5).map(withoutOctalEscapes);
  const namesOf = (path: string): string[] => path.split('/').filter((name) => name !== '');
  const [names, hidden] = [namesOf(group), namesOf(subtree)];
  const visible = names.slice(hidden.length);
  if (hidden.some((name, at) => name !== names[at]) || visible.includes('..')) return [];
  return [mountPoint, ...visible.map((_, at) => join(mountPoint, ...visible.slice(0, at + 1)))];
}

function withoutOctalEscapes(field: string): string {
  return field.replaceAll(/\\([0-7]{3})/g, (_, digits: string) => String.fromCharCode(Number.parseInt(digits, 8)));
}

function textOrEmpty(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    // The file is missing, or the runtime's permissions forbid reading it.
    return '';
  }
}
