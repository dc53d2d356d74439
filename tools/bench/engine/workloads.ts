/** The workloads of the engine benchmark, as plain data. Each is one row of the report. */

export const workloadNames = [
  'fill',
  'put-1',
  'put-16',
  'put-64',
  'hot-get',
  'scan',
  'ycsb-a',
  'ycsb-b',
  'ycsb-c',
  'cold-get',
] as const;

export type WorkloadName = (typeof workloadNames)[number];

/**
 * The names of the workload groups. The workloads of one group share a store and a process.
 * - `fill` opens an empty store for each measurement.
 * - In `cold`, the store's memory is a tenth of the size of its data.
 * - In `hot`, the store's memory is several times the size of its data.
 */
export const workloadGroups = ['fill', 'hot', 'cold'] as const;

export type WorkloadGroup = (typeof workloadGroups)[number];

export interface Workload {
  readonly name: WorkloadName;
  readonly set: WorkloadGroup;
  readonly work: 'fill' | 'put' | 'get' | 'scan' | 'mixed';
  /** Number of concurrent clients. */
  readonly clients: number;
  readonly draw: 'uniform' | 'zipfian';
  /** The share of operations that are durable puts; the others are gets. */
  readonly puts: number;
  readonly about: string;
}

const mixed = { set: 'hot', work: 'mixed', clients: 16, draw: 'zipfian' } as const;
const put = { set: 'hot', work: 'put', draw: 'uniform', puts: 1 } as const;
const get = { work: 'get', clients: 1, draw: 'uniform', puts: 0 } as const;

export const workloads: Readonly<Record<WorkloadName, Workload>> = {
  fill: {
    name: 'fill',
    set: 'fill',
    work: 'fill',
    clients: 1,
    draw: 'uniform',
    puts: 1,
    about: 'an empty store filled in batches of 1000 (at most 1 MiB), random key order, each batch durable',
  },
  'put-1': { ...put, name: 'put-1', clients: 1, about: 'durable puts over keys that are there, one at a time' },
  'put-16': { ...put, name: 'put-16', clients: 16, about: 'the same, 16 at the same time' },
  'put-64': { ...put, name: 'put-64', clients: 64, about: 'the same, 64 at the same time' },
  'hot-get': { ...get, name: 'hot-get', set: 'hot', about: 'gets of keys drawn evenly, all data in memory' },
  scan: {
    name: 'scan',
    set: 'hot',
    work: 'scan',
    clients: 1,
    draw: 'uniform',
    puts: 0,
    about: "keys and values read in the store's own order, from the first on",
  },
  'ycsb-a': { ...mixed, name: 'ycsb-a', puts: 0.5, about: 'half gets, half durable puts, zipfian keys, 16 clients' },
  'ycsb-b': { ...mixed, name: 'ycsb-b', puts: 0.05, about: '95 % gets, 5 % durable puts, zipfian keys, 16 clients' },
  'ycsb-c': { ...mixed, name: 'ycsb-c', puts: 0, about: 'gets alone, zipfian keys' },
  'cold-get': { ...get, name: 'cold-get', set: 'cold', about: 'gets of keys drawn evenly, data ten times the cache' },
};

/**
 * The standard value size, with which every workload runs. Other value sizes run only a subset of the workloads,
 * because the remaining ones would add no information.
 */
const standardValueBytes = 100;

const rowsOfOtherSizes: readonly WorkloadName[] = ['fill', 'put-16', 'hot-get', 'scan', 'ycsb-a'];

export function workloadsFor(valueBytes: number, asked: readonly WorkloadName[]): readonly Workload[] {
  return asked
    .filter((name) => valueBytes === standardValueBytes || rowsOfOtherSizes.includes(name))
    .map((name) => workloads[name]);
}

/**
 * Returns the key count for a value size. Values larger than the standard size get proportionally fewer keys, but at
 * least 1,000, so that the total data size stays about the same.
 */
export function keyCountFor(valueBytes: number, keysOfFullRow: number): number {
  return Math.max(1000, Math.round((keysOfFullRow * standardValueBytes) / Math.max(valueBytes, standardValueBytes)));
}
