/** Formats durations, sizes and counts for people. */

/** Formats a duration in the largest unit in which it is at least 2, such as "90 s" or "3 min". */
export function durationText(seconds: number): string {
  if (seconds < 120) return `${Math.floor(seconds)} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86_400)} d`;
}

const UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB'];

/** Formats a byte count with a binary unit and about three significant digits. */
export function sizeText(bytes: number): string {
  let value = bytes;
  let unit = 0;
  while (value >= 1024 && unit < UNITS.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 || value >= 100 ? value.toFixed(0) : value.toFixed(1)} ${UNITS[unit] as string}`;
}

/** Formats a count with its noun: "1 table", "2 tables", "no tables". */
export function countWithNounText(count: number, name: string): string {
  return `${count === 0 ? 'no' : count.toLocaleString('en')} ${name}${count === 1 ? '' : 's'}`;
}

/** Formats a ring's number of partitions: "272 partitions (256 sharded, 16 unsharded)". */
export function partitionsText(counts: { readonly partitions: number; readonly unshardedPartitions: number }): string {
  const { partitions, unshardedPartitions: unsharded } = counts;
  const parts = ` (${(partitions - unsharded).toLocaleString('en')} sharded, ${unsharded} unsharded)`;
  return countWithNounText(partitions, 'partition') + (unsharded === 0 ? '' : parts);
}

/** Formats names as "a", "a and b", or "a, b and c". */
export function listText(names: readonly string[]): string {
  return names.length < 2 ? names.join() : `${names.slice(0, -1).join(', ')} and ${names.at(-1)}`;
}
