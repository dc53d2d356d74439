/** Formats the report of `torc inspect` on one table. */
import { keyText } from '@torc/storage/inspect/key-text';
import type { ManifestTable } from '@torc/storage/manifest/edit';
import type { DataBlockReport, TableReport } from '@torc/storage/inspect/table-report';
import { countWithNounText, renderTable, sizeText } from '../table.ts';
import { colourText } from '../terminal.ts';
import { storageEntriesText, keyRangesText } from './entries-text.ts';

const CODECS = ['stored', 'LZ4', 'deflate'];

export function sstableReportText(report: TableReport, placed: ManifestTable | undefined): string {
  const { path, meta, data, problem } = report;
  if (meta === undefined || data === undefined)
    return `${path}: ${colourText('red', problem ?? 'it cannot be read')}\n`;
  const rows: [string, string][] = [
    ['file', `${path}, ${sizeText(meta.fileBytes)}`],
    ['place', placeText(placed)],
    ['keys', `${keyText(meta.firstKey)} to ${keyText(meta.lastKey)}`],
    ['entries', `${meta.entries}: ${meta.parts} parts, ${meta.tombstones} tombstones, ${meta.expiring} expiring`],
    ['stamps', `${meta.lowStamp} to ${meta.highStamp}`],
    ['expiry', expiryText(meta.lowExpiryMs, meta.highExpiryMs)],
    ['content', `keys ${sizeText(meta.keyBytes)}, records ${sizeText(meta.recordBytes)}`],
    [
      'blocks',
      `${meta.blocks} data blocks in ${countWithNounText(report.partitions ?? 0, 'index partition')}; ${data.blocks} read`,
    ],
    ['restarts', `${data.restarts}, one per ${perText(data.entries, data.restarts)} entries`],
    ['codecs', compressionStatsText(data)],
    ['filter', filterText(report)],
    ['index', `${sizeText(meta.indexBytes)} stored, ${sizeText(report.topIndexBytes ?? 0)} of it kept in memory`],
    ...placeRows(placed),
  ];
  const width = Math.max(...rows.map(([name]) => name.length));
  const facts = rows.map(([name, value]) => `${name.padEnd(width)}  ${value}\n`).join('');
  return facts + damageText(report) + storageEntriesText(report.entries);
}

function placeText(placed: ManifestTable | undefined): string {
  if (placed === undefined) return 'not in the manifest';
  return placed.rank === 0 ? 'in the bottom run' : `in run ${placed.rank}`;
}

function placeRows(placed: ManifestTable | undefined): [string, string][] {
  if (placed === undefined) return [];
  const rows: [string, string][] = [];
  if (placed.holes.length > 0) rows.push(['holes', keyRangesText(placed.holes)]);
  if (placed.damaged.length > 0) rows.push(['damaged', keyRangesText(placed.damaged)]);
  return rows;
}

function expiryText(lowMs: number, highMs: number): string {
  if (highMs === 0) return 'none';
  return `${new Date(lowMs).toISOString()} to ${new Date(highMs).toISOString()}`;
}

/**
 * Formats each codec's share of the blocks and its compression ratio, for example "LZ4 97 % (0.41 of the size), stored
 * 3 %". "Stored" means uncompressed.
 */
export function compressionStatsText({ codecs, blocks }: DataBlockReport): string {
  if (blocks === 0) return '-';
  return codecs
    .toSorted((a, b) => b.blocks - a.blocks)
    .map(({ codec, blocks: used, storedBytes, rawBytes }) => {
      const name = CODECS[codec] ?? `codec ${codec}`;
      const share = `${name} ${((used / blocks) * 100).toFixed(0)} %`;
      return codec === 0 ? share : `${share} (${(storedBytes / rawBytes).toFixed(2)} of the size)`;
    })
    .join(', ');
}

function filterText({ filter, meta }: TableReport): string {
  if (filter === undefined) return (meta?.filterBytes ?? 0) === 0 ? 'none' : 'it cannot be read';
  const { bitsPerKey, probes, passed, asked } = filter;
  const size = `${sizeText(filter.storedBytes)}, ${bitsPerKey.toFixed(1)} bits per key, ${probes} probes`;
  return `${size}; ${passed} false positives for ${asked} absent keys: ${falsePositiveRateText(filter)}`;
}

/** Formats a Bloom filter's measured and theoretical false-positive rates. */
export function falsePositiveRateText({ rate, theory }: { readonly rate: number; readonly theory: number }): string {
  return `${(rate * 100).toFixed(2)} % (theory ${(theory * 100).toFixed(2)} %)`;
}

function perText(count: number, by: number): string {
  return by === 0 ? '-' : (count / by).toFixed(1);
}

function damageText({ damaged }: TableReport): string {
  if (damaged.length === 0) return '';
  const rows = damaged.map(({ offset, range, detail }) => ({
    'DAMAGED AT': offset,
    KEYS: keyRangesText([range]),
    PROBLEM: detail,
  }));
  return `\n${colourText('red', renderTable(rows))}`;
}
