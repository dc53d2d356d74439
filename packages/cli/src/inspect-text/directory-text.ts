/** Formats the report of `torc inspect` on a whole data directory. */
import { keyText } from '@torc/storage/inspect/key-text';
import type { ManifestTable } from '@torc/storage/manifest/edit';
import type { DirectoryReport } from '@torc/storage/inspect/directory-report';
import type { TableReport } from '@torc/storage/inspect/table-report';
import { countWithNounText, numericCell, renderTable, sizeCell, sizeText, type TableRow } from '../table.ts';
import { colourText } from '../terminal.ts';
import { logSegmentTableRow } from './log-text.ts';
import { manifestSummaryText } from './manifest-text.ts';
import { compressionStatsText, falsePositiveRateText } from './table-text.ts';

export function dataDirectoryReportText(directory: string, report: DirectoryReport): string {
  const { manifest, logs, others, totals } = report;
  const parts = [
    `${colourText('bold', directory)}  ${countWithNounText(totals.files, 'file')}, ${sizeText(totals.bytes)}\n`,
    manifest === undefined ? '' : manifestSummaryText(manifest),
    renderTable(tableRows(report)),
    renderTable(logs.map(logSegmentTableRow)),
    renderTable(others.map(({ path, kind, bytes }) => ({ 'OTHER FILE': path, KIND: kind, SIZE: sizeCell(bytes) }))),
    renderTable(
      [...totals.byKind].map(([kind, sum]) => ({ TOTAL: kind, FILES: sum.files, SIZE: sizeCell(sum.bytes) })),
    ),
  ];
  return parts.filter((part) => part !== '').join('\n');
}

/**
 * Returns one row per SSTable, ordered by sorted run (newest first) and by key within a sorted run. Tables that are not
 * in the manifest come last.
 */
function tableRows({ manifest, tables, orphans }: DirectoryReport): TableRow[] {
  const placed = manifest?.runs.flatMap((run) => run.tables) ?? [];
  const byNumber = new Map(tables.map((table) => [table.number, table]));
  return [...placed.map(({ meta }) => meta.number), ...orphans].flatMap((number, at) => {
    const table = byNumber.get(number);
    return table === undefined ? [] : [tableRow(table, placed[at])];
  });
}

function tableRow(table: TableReport, placed: ManifestTable | undefined): TableRow {
  const { number, data, filter } = table;
  const meta = table.meta ?? placed?.meta;
  return {
    RUN: placed?.rank,
    TABLE: number,
    SIZE: sizeCell(meta?.fileBytes),
    ENTRIES: meta?.entries,
    TOMBSTONES: meta?.tombstones,
    BLOCKS: meta?.blocks,
    'BITS/KEY': filter && numericCell(filter.bitsPerKey.toFixed(1)),
    'FALSE POSITIVES': filter && falsePositiveRateText(filter),
    INDEX: sizeCell(meta?.indexBytes),
    CODECS: data && compressionStatsText(data),
    'FIRST KEY': meta && keyText(meta.firstKey),
    'LAST KEY': meta && keyText(meta.lastKey),
    STATE: stateOf(table, placed),
  };
}

function stateOf({ problem, damaged }: TableReport, placed: ManifestTable | undefined): string {
  if (problem !== undefined) return problem;
  const words: string[] = [];
  if (placed === undefined) words.push('not in the manifest');
  if (damaged.length > 0) words.push(countWithNounText(damaged.length, 'damaged block'));
  if (placed !== undefined && placed.holes.length > 0) words.push(countWithNounText(placed.holes.length, 'hole'));
  if (placed !== undefined && placed.damaged.length > 0) words.push('marked as damaged');
  return words.length === 0 ? 'ok' : words.join(', ');
}
