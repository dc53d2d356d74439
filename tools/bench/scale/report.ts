/** The results of the scale benchmark, and their tables. This file does no I/O. */
import type { PlacementClassStatus } from '@torc/control/status/ring-status';
import type { Counters } from '../counters.ts';
import type { LoadResult } from '../load/closed-loop.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { minMedianMaxText, rateText, ratioText, renderTable } from '../text.ts';
import type { ScaleGenerator, ScaleRow } from './options.ts';

export type LoadTotals = Pick<LoadResult, 'operations' | 'errors' | 'opsPerSec' | 'clientMicros'>;

export interface Measurement extends LoadTotals {
  readonly elections: number;
  readonly leaderChanges: number;
  readonly sloppyCommands: number;
  /** The increase of every metric and process counter, over all nodes, per successful request. */
  readonly perRequest: Counters;
}

/** The measurements of one workload on one shape. */
export interface Cell {
  readonly row: ScaleRow;
  readonly generator: ScaleGenerator;
  readonly shape: string;
  readonly warmRounds: Measurement[];
  readonly rounds: Measurement[];
}

/** The number of partitions that a node leads, and the ids of all their followers. */
export interface Leadership {
  readonly leader: number;
  readonly partitions: number;
  readonly followers: readonly number[];
}

export interface ShapeSummary {
  readonly name: string;
  readonly leaderships: readonly Leadership[];
  readonly idleCores: number;
}

const COUNTS = {
  turns: 'torc_event_loop_turns_total',
  syncs: 'torc_log_batches_total',
  'peer writes': 'torc_ring_peer_socket_writes_total',
  switches: 'contextSwitches',
} as const;

const DISTURBANCES = [
  ['errors', 'failed requests'],
  ['elections', 'elections'],
  ['leaderChanges', 'leader changes'],
  ['sloppyCommands', 'commands served without a leader'],
] as const;

export function leadershipOf(leader: number, classes: readonly PlacementClassStatus[]): Leadership {
  const led = classes.flatMap(({ seats, leaders }) => seats.filter((_, at) => leaders?.[at] === leader));
  const followers = [...new Set(led.flat().map(Math.abs))].filter((node) => node !== leader);
  return { leader, partitions: led.length, followers: followers.toSorted((a, b) => a - b) };
}

export function cpuUsOf({ perRequest }: Measurement): number {
  return (perRequest['mainCpuUs'] ?? 0) + (perRequest['otherCpuUs'] ?? 0);
}

function mainCpuUsOf({ perRequest }: Measurement): number {
  return perRequest['mainCpuUs'] ?? 0;
}

export function shapeTable(shapes: readonly ShapeSummary[]): string {
  const rows = shapes.map(({ name, leaderships, idleCores }) => [
    name,
    minMedianMaxText(minMedianMaxOf(leaderships.map(({ partitions }) => partitions)), String),
    minMedianMaxText(minMedianMaxOf(leaderships.map(({ followers }) => followers.length)), String),
    ratioText(idleCores),
  ]);
  return renderTable(['shape', 'partitions per leader', 'followers per leader', 'cores used while idle'], rows);
}

/** Compares each cell with the first cell of the same workload. */
export function costTable(cells: readonly Cell[]): string {
  const rows = cells.map((cell) => {
    const { shape, rounds } = cell;
    const row = workloadName(cell);
    const reference = cells.find((other) => workloadName(other) === row) as Cell;
    const median = (read: (round: Measurement) => number): number => minMedianMaxOf(rounds.map(read)).median;
    return [
      row,
      shape,
      minMedianMaxText(minMedianMaxOf(rounds.map(cpuUsOf)), (us) => us.toFixed(0)),
      minMedianMaxText(ratioMinMedianMax(rounds.map(cpuUsOf), reference.rounds.map(cpuUsOf)), ratioText),
      median(mainCpuUsOf).toFixed(0),
      ratioText(ratioMinMedianMax(rounds.map(mainCpuUsOf), reference.rounds.map(mainCpuUsOf)).median),
      ...Object.values(COUNTS).map((name) => median(({ perRequest }) => perRequest[name] ?? 0).toFixed(3)),
      rateText(median(({ opsPerSec }) => opsPerSec)),
      ratioText(median(({ clientMicros, opsPerSec }) => (clientMicros * opsPerSec) / 1e6)),
    ];
  });
  const costs = ['CPU time in µs', '/ first shape', 'main threads', '/ first shape', ...Object.keys(COUNTS)];
  return renderTable(['row', 'shape', ...costs, 'per second', 'generator cores'], rows);
}

/** Lists the disturbed rounds. They still count in the medians. */
export function disturbancesText(cells: readonly Cell[]): string {
  const lines = cells.flatMap(({ shape, warmRounds, rounds, ...workload }) =>
    [...warmRounds, ...rounds].flatMap((round, at) => {
      const counts = DISTURBANCES.filter(([field]) => round[field] > 0).map(
        ([field, name]) => `${name}: ${round[field]}`,
      );
      const place = `${workloadName(workload)}, ${shape}, ${roundName(at, warmRounds.length)}`;
      return counts.length === 0 ? [] : [`Beware: ${place}: ${counts.join(', ')}\n`];
    }),
  );
  return lines.join('') || 'No failed requests, elections or leader changes\n';
}

export function workloadName({ row, generator }: Pick<Cell, 'row' | 'generator'>): string {
  return generator === 'own' ? row : `${row} (${generator})`;
}

/** `index` counts from the first warm-up round. */
export function roundName(index: number, warmRounds: number): string {
  return index < warmRounds ? `warm-up round ${index + 1}` : `round ${index - warmRounds + 1}`;
}

/** Divides a request's CPU time among the functions in `perf report --fields sample,sym`, most expensive first. */
export function profileText(perfReport: string, cpuUs: number): string {
  const samples = new Map<string, number>();
  let total = 0;
  for (const [, count, symbol = ''] of perfReport.matchAll(/^ *(\d+) +(\[[.k]\] .*?)[ -]*$/gm)) {
    const name = symbol.replace(/file:\S*\//, '');
    samples.set(name, (samples.get(name) ?? 0) + Number(count));
    total += Number(count);
  }
  const sorted = [...samples].toSorted(([, a], [, b]) => b - a);
  return sorted.map(([name, count]) => `${((cpuUs * count) / total).toFixed(3)}\t${name}\n`).join('');
}
