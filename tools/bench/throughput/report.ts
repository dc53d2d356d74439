/** Formats the report of the throughput benchmark. */
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { minMedianMaxText, rateText, ratioText, renderTable } from '../text.ts';
import { type Measurement, workloadName, type WorkloadResult } from './workloads.ts';

/**
 * The share of one core at which the load generator counts as the bottleneck. It is below 1, because even a saturated
 * generator spends some time waiting to be woken up.
 */
const SATURATED_SHARE = 0.8;

type Cell = (rounds: readonly Measurement[], result: WorkloadResult) => string;
type Figure = (one: Measurement) => number;

/** The ratios compare the first of `servers` with each of the others. */
export function throughputReport(servers: readonly string[], results: readonly WorkloadResult[]): string {
  const [first = '', ...others] = servers;
  const table = (title: string, cell: Cell, columns = servers): string => {
    const rows = results.map((row) => [
      workloadName(row),
      ...columns.map((name) => cell(row.servers[name] ?? [], row)),
    ]);
    return columns.length === 0 ? '' : `\n${title}\n${renderTable(['row', ...columns], rows)}`;
  };
  const ratio =
    (figure: Figure): Cell =>
    (rounds, row) =>
      minMedianMaxText(ratioMinMedianMax((row.servers[first] ?? []).map(figure), rounds.map(figure)), ratioText);
  return [
    table('Operations per second', spread(rateOf, rateText)),
    table('CPU time of all nodes per operation, in µs', spread(cpuOf, ratioText)),
    table('Medians of the p50 / p99 latency of a pipeline, in ms', latencyCell),
    table('Medians of the bytes per operation, in write calls / to the disk', bytesCell),
    table('Load generator, and its share of a core. With a !, it limits the rate: compare CPU time', generatorCell),
    table(`Rate of ${first}, divided by that of`, ratio(rateOf), others),
    table(`CPU time of ${first}, divided by that of`, ratio(cpuOf), others),
    ...results.flatMap(errorLines),
  ].join('');
}

const rateOf: Figure = ({ opsPerSec }) => opsPerSec;
const cpuOf: Figure = ({ cpuMicros }) => cpuMicros;

function spread(figure: Figure, show: (value: number) => string): Cell {
  return (rounds) => minMedianMaxText(minMedianMaxOf(rounds.map(figure)), show);
}

function latencyCell(rounds: readonly Measurement[]): string {
  return [median(rounds, (one) => one.p50Ms), median(rounds, (one) => one.p99Ms)].map(ratioText).join(' / ');
}

function bytesCell(rounds: readonly Measurement[]): string {
  const bytes = [median(rounds, (one) => one.writtenBytes), median(rounds, (one) => one.diskBytes)];
  return bytes.map(Math.round).join(' / ');
}

function generatorCell(rounds: readonly Measurement[]): string {
  const share = median(rounds, (one) => (one.clientMicros * one.opsPerSec) / 1e6);
  const isLimit = share >= SATURATED_SHARE || median(rounds, (one) => one.clientMicros - one.cpuMicros) >= 0;
  return `${rounds[0]?.generator} ${ratioText(share)}${isLimit ? ' !' : ''}`;
}

function errorLines(result: WorkloadResult): string[] {
  return Object.entries(result.servers).flatMap(([name, rounds]) => {
    const errors = rounds.reduce((sum, one) => sum + one.errors, 0);
    return errors === 0 ? [] : [`Beware: ${errors} operations of ${name} failed in ${workloadName(result)}\n`];
  });
}

function median(rounds: readonly Measurement[], figure: Figure): number {
  return minMedianMaxOf(rounds.map(figure)).median;
}
