/** The results of the levels benchmark, and their tables. This file does no I/O. */
import type { LoadResult } from '../load/closed-loop.ts';
import type { ClusterCommand } from '../load/load-connection.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { minMedianMaxText, ratioText, renderTable } from '../text.ts';
import type { LoadName } from './options.ts';

export interface Workload {
  readonly command: ClusterCommand;
  readonly level: string;
  readonly load: LoadName;
}

export interface Measurement {
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** Counts the time until the last hint was delivered, so the ring could sustain this rate. */
  readonly opsPerSec: number;
  /** CPU time of all nodes per operation, until the last hint was delivered. */
  readonly cpuUs: number;
  readonly deliveryMs: number;
  readonly errors: number;
}

/** The rounds of one workload on one build. */
export interface Cell extends Workload {
  readonly build: string;
  readonly rounds: Measurement[];
}

const REFERENCE_LEVEL = 'quorum';

/**
 * Combines the loads that ran one after another at different nodes. Their latencies are not pooled, because the fastest
 * node, which is the leader, would supply most of the samples.
 */
export function measurementOf(
  results: readonly LoadResult[],
  { loadMs, deliveryMs, cpuMs }: Readonly<Record<'loadMs' | 'deliveryMs' | 'cpuMs', number>>,
): Measurement {
  const total = (field: 'operations' | 'errors'): number => results.reduce((sum, result) => sum + result[field], 0);
  const operations = total('operations');
  if (operations === 0) throw new Error(`all ${total('errors')} requests failed`);
  return {
    p50Ms: medianOf(results, 'p50Ms'),
    p99Ms: medianOf(results, 'p99Ms'),
    opsPerSec: (1000 * operations) / (loadMs + deliveryMs),
    cpuUs: (1000 * cpuMs) / operations,
    deliveryMs,
    errors: total('errors'),
  };
}

/** The ratios compare each cell with the same build and load at `quorum`, round by round. */
export function levelsTable(cells: readonly Cell[]): string {
  const rows = cells.map(({ build, command, level, load, rounds }) => {
    const reference = cells.find(
      (cell) =>
        cell.level === REFERENCE_LEVEL && cell.build === build && cell.command === command && cell.load === load,
    );
    const ratio = (field: 'p50Ms' | 'cpuUs'): string => {
      const [own, others] = [rounds, reference?.rounds ?? []].map((list) => list.map((round) => round[field]));
      // A very short round can use less CPU time than the kernel counts.
      const isComparable = level !== REFERENCE_LEVEL && reference !== undefined && !others?.includes(0);
      return isComparable ? minMedianMaxText(ratioMinMedianMax(own ?? [], others ?? []), ratioText) : '-';
    };
    return [
      build,
      load,
      `${command} at ${level}`,
      ...(['p50Ms', 'p99Ms'] as const).map((field) => medianOf(rounds, field).toFixed(2)),
      ...(['opsPerSec', 'cpuUs', 'deliveryMs'] as const).map((field) => medianOf(rounds, field).toFixed(0)),
      String(rounds.reduce((sum, { errors }) => sum + errors, 0)),
      ratio('p50Ms'),
      ratio('cpuUs'),
    ];
  });
  const figures = ['p50, ms', 'p99', 'per second', 'CPU, µs', 'delivery, ms', 'errors'];
  return renderTable(['build', 'load', '', ...figures, `p50 / ${REFERENCE_LEVEL}`, `CPU / ${REFERENCE_LEVEL}`], rows);
}

function medianOf<Field extends string>(items: readonly Readonly<Record<Field, number>>[], field: Field): number {
  return minMedianMaxOf(items.map((item) => item[field])).median;
}
