/**
 * Whether a run counts as evidence: a seed in which little happened proves little, however good its verdict is. The
 * shortfalls of a run are reported beside the verdict, and are no violations.
 */
import { isLatest } from './buckets.ts';
import type { ClusterRunResult } from './cluster-run.ts';

const LEAST_NODES = 3;
const LEAST_PARTITIONS = 8;
const LEAST_OPERATIONS = 2000;
const LEAST_FAULTS = 10;

/** The shortfalls of the run; empty: it counts. */
export function lacksOf(result: ClusterRunResult): readonly string[] {
  const { nodes, partitions, contended, operations, faults, reached } = result;
  const asked = operations.reads + operations.writes;
  const struck = [...faults.values()].reduce((sum, count) => sum + count, 0);
  const branches = [...reached].filter(([, times]) => times > 0).map(([branch]) => branch);
  return [
    ...atLeast(LEAST_NODES, nodes, 'nodes'),
    ...atLeast(LEAST_PARTITIONS, partitions, 'partitions'),
    ...atLeast(1, contended.filter(isLatest).length, 'contended keys that answer the latest'),
    ...atLeast(1, contended.filter((key) => !isLatest(key)).length, 'contended keys that show siblings'),
    ...atLeast(LEAST_OPERATIONS, asked, 'operations'),
    ...atLeast(LEAST_FAULTS, struck, 'faults'),
    ...atLeast(1, branches.filter((branch) => branch === 'memtable-flushed').length, 'flushes'),
    ...atLeast(1, branches.filter((branch) => branch.startsWith('compacted-')).length, 'compactions'),
  ];
}

function atLeast(least: number, count: number, what: string): readonly string[] {
  return count >= least ? [] : [`${count} ${what}, not ${least}`];
}
