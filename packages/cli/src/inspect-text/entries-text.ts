/** Formats key ranges and entries for `torc inspect`. */
import { printableText } from '@torc/base/bytes';
import type { Sibling } from '@torc/base/record/record';
import { COLLECTION_PAGE_VALUE_TYPE, TYPE_NAMES } from '@torc/base/record/value-type';
import type { DisplayEntry } from '@torc/storage/inspect/display-entry';
import { keyText } from '@torc/storage/inspect/key-text';
import type { KeyRange } from '@torc/storage/key';
import { renderTable, type TableRow } from '../table.ts';

const VALUE_BYTES = 32;

export function keyRangesText(ranges: readonly KeyRange[]): string {
  return ranges.map(({ from, to }) => `${keyText(from)} to ${to === undefined ? 'the end' : keyText(to)}`).join(', ');
}

export function storageEntriesText(entries: readonly DisplayEntry[]): string {
  if (entries.length === 0) return '';
  return `\n${renderTable(entries.map(entryRow))}`;
}

function entryRow({ offset, kind, key, record, recordBytes, problem }: DisplayEntry): TableRow {
  const winner = record?.siblings[0];
  return {
    AT: offset,
    KIND: kind,
    KEY: keyText(key),
    STAMP: winner?.dot.stamp,
    ACTOR: winner?.dot.actor,
    SIBLINGS: record?.siblings.length ?? 0,
    BYTES: recordBytes,
    VALUE: valueText(winner, problem),
  };
}

function valueText(winner: Sibling | undefined, problem: string | undefined): string {
  if (winner === undefined) return problem ?? '-';
  if (winner.tombstone === true) return 'tombstone';
  const { value, type, expiresAtMs } = winner;
  if (type === COLLECTION_PAGE_VALUE_TYPE) return 'page';
  const text =
    type !== undefined
      ? `head of a ${TYPE_NAMES[type]}`
      : `"${printableText(value, 0, Math.min(value.length, VALUE_BYTES))}"${value.length > VALUE_BYTES ? '…' : ''}`;
  return expiresAtMs === undefined ? text : `${text} until ${new Date(expiresAtMs).toISOString()}`;
}
