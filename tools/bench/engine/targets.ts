/**
 * The performance targets of the engine benchmark, for 100-byte values. A target is met when the median of the
 * per-round throughput ratios reaches it.
 */
import type { WorkloadName } from './workloads.ts';
import type { StoreName } from './stores/names.ts';

export interface EngineTarget {
  readonly row: WorkloadName;
  /** The store to compare with. The ratio is Torc's throughput divided by this store's. */
  readonly against: StoreName;
  readonly atLeast: number;
}

export const engineTargets: readonly EngineTarget[] = [
  { row: 'fill', against: 'classic-level', atLeast: 3 },
  { row: 'put-1', against: 'classic-level', atLeast: 1 },
  { row: 'put-16', against: 'classic-level', atLeast: 3 },
  { row: 'put-64', against: 'classic-level', atLeast: 3 },
  { row: 'hot-get', against: 'classic-level', atLeast: 3 },
  { row: 'scan', against: 'classic-level', atLeast: 3 },
  { row: 'put-16', against: 'lmdb', atLeast: 3 },
  { row: 'put-64', against: 'lmdb', atLeast: 3 },
  { row: 'hot-get', against: 'lmdb', atLeast: 1 },
];
