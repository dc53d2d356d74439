/**
 * Reads the memory limit of the process's control group on Linux. `process.constrainedMemory` is not enough: it ignores
 * the limits of parent groups, and takes the soft limit of cgroup v1, which is only a reservation, for a limit.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';

interface CgroupVersion {
  /** Finds the path of the group in /proc/self/cgroup. */
  readonly membership: RegExp;
  /** Matches the hierarchy's lines in /proc/self/mountinfo. */
  readonly mount: RegExp;
  /** The files of a group that hold a limit, each with the pattern that finds it. */
  readonly limits: Readonly<Record<string, RegExp>>;
}

const NUMBER = /^(\d+)$/m;

const VERSIONS: readonly CgroupVersion[] = [
  {
    membership: /^\d+:(?:\w+,)*memory(?:,\w+)*:(.*)$/m,
    mount: / - cgroup \S+ \S*\bmemory\b/,
    // The second includes the parents that a container cannot see.
    limits: { 'memory.limit_in_bytes': NUMBER, 'memory.stat': /^hierarchical_memory_limit (\d+)$/m },
  },
  {
    membership: /^0::(.*)$/m,
    mount: / - cgroup2 /,
    // Above `memory.high` the kernel throttles the process heavily. The reservations are `memory.low` and `memory.min`.
    limits: { 'memory.max': NUMBER, 'memory.high': NUMBER },
  },
];

/**
 * Returns the lowest limit of the group and its parents, which is huge or infinite if there is none. Returns
 * `undefined` if the group cannot be found. `root` is the root of the file system.
 */
export function cgroupMemoryLimitBytes(root = '/'): number | undefined {
  const read = (...path: string[]): string => textOrEmpty(join(root, ...path));
  const [groups, mounts] = [read('proc/self/cgroup'), read('proc/self/mountinfo').split('\n')];
  // If both versions are mounted and v1 lists the memory controller, v2 does not have it.
  for (const { membership, mount, limits } of VERSIONS) {
    const group = membership.exec(groups)?.[1];
    if (group === undefined) continue;
    const limitsIn = (folder: string): number[] =>
      Object.entries(limits).map(([name, pattern]) => Number(pattern.exec(read(folder, name))?.[1] ?? Infinity));
    const folders = mounts.filter((line) => mount.test(line)).flatMap((line) => foldersOf(group, line));
    return folders.length === 0 ? undefined : Math.min(...folders.flatMap(limitsIn));
  }
  return undefined;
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
