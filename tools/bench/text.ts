/** Formats numbers, tables and the machine description for all benchmark reports. */
import type { Machine } from './machine.ts';
import type { MinMedianMax } from './statistics.ts';

export function machineText(machine: Machine, software: string): string {
  const { filesystem, fdatasync } = machine;
  const lines = [
    `Machine: ${machine.cores} cores ${machine.model}, ${machine.memoryGiB} GiB, kernel ${machine.kernel}`,
    `Software: ${software}`,
    `Disk: ${filesystem.type} on ${filesystem.device}; 4 KiB and fdatasync: p50 ${fdatasync.p50Micros} us, p99 ${fdatasync.p99Micros} us`,
  ];
  if (machine.loadBefore > 0.3) {
    lines.push(`Beware: the load average was ${machine.loadBefore.toFixed(2)} before the bench: something else ran`);
  }
  return `${lines.join('\n')}\n`;
}

export function minMedianMaxText(value: MinMedianMax | undefined, show: (number: number) => string): string {
  return value === undefined ? '-' : `${show(value.median)} (${show(value.min)} - ${show(value.max)})`;
}

export function rateText(value: number): string {
  return value >= 1_000_000 ? `${(value / 1_000_000).toFixed(2)}M` : `${(value / 1000).toFixed(1)}k`;
}

export function ratioText(value: number): string {
  return value.toFixed(2);
}

export function mebibytesText(bytes: number): string {
  return `${(bytes / 2 ** 20).toFixed(1)} MiB`;
}

export function renderTable(heading: readonly string[], rows: readonly (readonly string[])[]): string {
  const widths = heading.map((cell, column) => Math.max(cell.length, ...rows.map((row) => (row[column] ?? '').length)));
  const line = (cells: readonly string[]): string =>
    `  ${cells
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('   ')
      .trimEnd()}\n`;
  return [heading, ...rows].map((cells) => line(cells)).join('');
}

/** Formats Torc's ratio to each of the other contenders. */
export function ratioTable<Name extends string, Row extends { readonly torcOver: Partial<Record<Name, MinMedianMax>> }>(
  rows: readonly Row[],
  others: readonly Name[],
  rowName: (row: Row) => string,
): string {
  const table = renderTable(
    ['row', ...others.map((name) => `torc / ${name}`)],
    rows.map((row) => [rowName(row), ...others.map((name) => minMedianMaxText(row.torcOver[name], ratioText))]),
  );
  return `\nRatios, one a round: median (least - most)\n${table}`;
}
