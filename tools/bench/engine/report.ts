/** Formats the report of the engine benchmark. */
import type { Machine } from '../machine.ts';
import { machineText, rateText, ratioText, minMedianMaxText, renderTable, ratioTable } from '../text.ts';
import type { BenchPlan } from './rounds.ts';
import type { StoreName } from './stores/names.ts';
import type { WorkloadSummary } from './summary.ts';

export interface ReportHeader extends Pick<BenchPlan, 'rounds' | 'seconds' | 'keys' | 'stores'> {
  readonly versions: Readonly<Record<string, string>>;
}

export function engineReport(heading: ReportHeader, machine: Machine, rows: readonly WorkloadSummary[]): string {
  const { stores, rounds, seconds, keys } = heading;
  const others = stores.filter((name) => name !== 'torc' && stores.includes('torc'));
  const grid = (cell: (row: WorkloadSummary, name: StoreName) => string): string =>
    renderTable(
      ['row', ...stores],
      rows.map((row) => [rowName(row), ...stores.map((name) => cell(row, name))]),
    );
  const parts = [
    `The engine beside other embedded stores: ${keys} keys of 100 B, ${rounds} rounds of ${seconds} s each\n`,
    'Operations a second: median (least - most of the rounds)\n',
    grid((row, name) => minMedianMaxText(row.opsPerSec[name], rateText)),
    '\nHow each did it: the fastest of its ways\n',
    grid((row, name) => row.ways[name] ?? '-'),
  ];
  if (others.length > 0) {
    parts.push(ratioTable(rows, others, rowName));
  }
  if (rows.some(({ stallMs }) => Object.keys(stallMs).length > 0)) {
    parts.push(
      '\nLongest stall of the event loop in ms; the bench itself holds it for up to 10 ms\n',
      grid(({ stallMs }, name) => (stallMs[name] === undefined ? '-' : stallMs[name].toFixed(1))),
    );
  }
  if (rows.some(({ cost }) => cost !== undefined)) parts.push(costTable(rows, stores));
  const software = [machine.runtime, ...stores.map((name) => `${name} ${heading.versions[name]}`)].join(', ');
  parts.push(`\n${machineText(machine, software)}`);
  return parts.join('');
}

function costTable(rows: readonly WorkloadSummary[], stores: readonly StoreName[]): string {
  const lines = rows.flatMap((row) =>
    stores.flatMap((name) => {
      const cost = row.cost?.[name];
      if (cost === undefined) return [];
      const { writeAmplification, spaceAmplification, memoryBytesPerKey } = cost;
      const memory = memoryBytesPerKey.toFixed(0);
      return [[rowName(row), name, ratioText(writeAmplification), ratioText(spaceAmplification), memory]];
    }),
  );
  const heading = ['row', 'store', 'written / byte put', 'disk / byte put', 'memory a key, B'];
  return `\nWhat it cost, settled\n${renderTable(heading, lines)}`;
}

function rowName({ row, valueBytes }: WorkloadSummary): string {
  return `${row}, ${valueBytes} B`;
}
