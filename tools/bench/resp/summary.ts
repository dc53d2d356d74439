/** Summarizes the rounds: medians and ranges, per-round ratios, and which targets were met. */
import { performanceTargets, targetConditions, type PerformanceTarget } from './targets.ts';
import type { ContenderName } from './contenders.ts';
import type { WorkloadResult } from './rounds.ts';
import { ratioMinMedianMax, minMedianMaxOf, type MinMedianMax } from '../statistics.ts';

export interface WorkloadSummary {
  readonly name: string;
  readonly command: 'SET' | 'GET';
  readonly pipeline: number;
  readonly valueBytes: number;
  readonly opsPerSec: Readonly<Partial<Record<ContenderName, MinMedianMax>>>;
  /** The servers' own processor time for an operation. */
  readonly cpuUsPerOp: Readonly<Partial<Record<ContenderName, MinMedianMax>>>;
  /**
   * The CPU time per operation of Redis with `appendfsync always`, divided by Torc's. A value above 1 means that Torc
   * uses less.
   */
  readonly lessCpuThanRedis: MinMedianMax | undefined;
  /** Torc's throughput divided by each contender's. Absent if either was not measured. */
  readonly torcOver: Readonly<Partial<Record<ContenderName, MinMedianMax>>>;
}

export interface TargetResult extends PerformanceTarget {
  readonly row: string;
  readonly ratio: MinMedianMax;
  readonly met: boolean;
}

/** The servers for which the report always shows Torc's throughput ratio. */
export const comparedServers: readonly ContenderName[] = [
  'redis-always',
  'redis-off',
  'valkey-always',
  'valkey-off',
  'kvrocks-sync',
  'kvrocks-nosync',
  'floor',
  'torc-tls',
];

export function summarise(results: readonly WorkloadResult[]): readonly WorkloadSummary[] {
  return results.map((result) => ({
    name: `${result.command} P${result.pipeline}`,
    command: result.command,
    pipeline: result.pipeline,
    valueBytes: result.valueBytes,
    opsPerSec: mapServers(result, (name) => minMedianMaxOf(rates(result, name))),
    cpuUsPerOp: mapServers(result, (name) =>
      minMedianMaxOf((result.servers[name] ?? []).map(({ cpuUsPerOp }) => cpuUsPerOp)),
    ),
    torcOver: mapServers(result, (name) =>
      name === 'torc' || result.servers.torc === undefined
        ? undefined
        : ratioMinMedianMax(rates(result, 'torc'), rates(result, name)),
    ),
    lessCpuThanRedis: lessCpu(result),
  }));
}

/** Checks the targets. They apply only to workloads with the standard value size. */
export function checkTargets(rows: readonly WorkloadSummary[]): readonly TargetResult[] {
  return performanceTargets.flatMap((aim) => {
    const row = rows.find(
      ({ command, pipeline, valueBytes }) =>
        command === aim.command && pipeline === aim.pipeline && valueBytes === targetConditions.valueBytes,
    );
    const ratio = row?.torcOver[aim.against];
    if (row === undefined || ratio === undefined) return [];
    return [{ ...aim, row: row.name, ratio, met: ratio.median >= aim.atLeast }];
  });
}

function rates(result: WorkloadResult, name: ContenderName): readonly number[] {
  return (result.servers[name] ?? []).map(({ opsPerSec }) => opsPerSec);
}

function lessCpu({ servers }: WorkloadResult): MinMedianMax | undefined {
  const redis = servers['redis-always']?.map(({ cpuUsPerOp }) => cpuUsPerOp);
  const torc = servers.torc?.map(({ cpuUsPerOp }) => cpuUsPerOp);
  return redis === undefined || torc === undefined || torc.includes(0) ? undefined : ratioMinMedianMax(redis, torc);
}

function mapServers(
  result: WorkloadResult,
  value: (name: ContenderName) => MinMedianMax | undefined,
): Partial<Record<ContenderName, MinMedianMax>> {
  const entries = (Object.keys(result.servers) as ContenderName[]).map((name) => [name, value(name)] as const);
  return Object.fromEntries(entries.filter(([, spread]) => spread !== undefined));
}
