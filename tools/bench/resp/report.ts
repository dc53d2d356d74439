/** Formats the report of the RESP benchmark: throughput, ratios, targets and the machine. */
import type { ContenderName } from './contenders.ts';
import type { Machine } from '../machine.ts';
import { comparedServers, type TargetResult, type WorkloadSummary } from './summary.ts';
import { targetTable, machineText, rateText, ratioText, minMedianMaxText, renderTable, ratioTable } from '../text.ts';

export interface ReportHeader {
  readonly connections: number;
  readonly keys: number;
  readonly rounds: number;
  readonly seconds: number;
  readonly servers: readonly ContenderName[];
  /** Names and versions of the other programs. */
  readonly software: readonly string[];
}

export function respReport(
  heading: ReportHeader,
  machine: Machine,
  rows: readonly WorkloadSummary[],
  verdicts: readonly TargetResult[],
): string {
  const { connections, keys, rounds, seconds } = heading;
  const compared = comparedServers.filter((name) => rows.some((row) => row.torcOver[name] !== undefined));
  const parts = [
    `One node over RESP: ${connections} connections, ${keys} keys, ${rounds} rounds of ${seconds} s each\n`,
    'Operations a second: median (least - most of the rounds)\n',
    renderTable(
      ['row', ...heading.servers],
      rows.map((row) => [
        rowName(row),
        ...heading.servers.map((name) => minMedianMaxText(row.opsPerSec[name], rateText)),
      ]),
    ),
  ];
  parts.push(
    '\nThe servers’ own processor time for an operation, in us: median (least - most)\n',
    renderTable(
      ['row', ...heading.servers, 'redis-always / torc'],
      rows.map((row) => [
        rowName(row),
        ...heading.servers.map((name) => minMedianMaxText(row.cpuUsPerOp[name], ratioText)),
        minMedianMaxText(row.lessCpuThanRedis, ratioText),
      ]),
    ),
  );
  if (compared.length > 0) {
    parts.push(ratioTable(rows, compared, rowName));
  }
  if (verdicts.length > 0) parts.push('\nAims\n', targetTable(verdicts));
  const software = [`${machine.runtime} for Torc and the floor`, ...heading.software].join(', ');
  parts.push(`\n${machineText(machine, software)}`);
  return parts.join('');
}

function rowName({ name, valueBytes }: WorkloadSummary): string {
  return `${name}, ${valueBytes} B`;
}
