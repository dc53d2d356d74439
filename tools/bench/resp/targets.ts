/**
 * The targets of the RESP benchmark for one node, against Redis and against the baseline (`floor`), a Node.js server
 * that only parses and replies. A target is met when the median of the per-round ratios reaches it.
 */
import type { ContenderName } from './contenders.ts';

export interface PerformanceTarget {
  readonly command: 'SET' | 'GET';
  readonly pipeline: number;
  /** The contender to compare with. The ratio is Torc's throughput divided by this contender's. */
  readonly against: ContenderName;
  readonly atLeast: number;
}

/** The targets apply only to this value size and number of connections. */
export const targetConditions = { valueBytes: 100, connections: 50 } as const;

export const performanceTargets: readonly PerformanceTarget[] = [
  { command: 'SET', pipeline: 1, against: 'redis-always', atLeast: 1 },
  { command: 'SET', pipeline: 16, against: 'redis-always', atLeast: 1.5 },
  { command: 'SET', pipeline: 100, against: 'redis-always', atLeast: 2 },
  { command: 'GET', pipeline: 1, against: 'redis-off', atLeast: 1 },
  { command: 'GET', pipeline: 16, against: 'redis-off', atLeast: 1.2 },
  { command: 'GET', pipeline: 100, against: 'redis-off', atLeast: 1.3 },
  { command: 'GET', pipeline: 1, against: 'floor', atLeast: 0.5 },
  { command: 'GET', pipeline: 16, against: 'floor', atLeast: 0.5 },
  { command: 'GET', pipeline: 100, against: 'floor', atLeast: 0.25 },
];
