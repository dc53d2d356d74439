/** Formats the result of `torc import`. */
import { countWithNounText, numericCell, renderTable, sizeCell, sizeText } from '../table.ts';
import type { ImportSummary } from './tally.ts';

export function summaryText(summary: ImportSummary & { readonly changes?: number }, isDryRun: boolean): string {
  const { keys, bytes, types, libraries, expired, problemCount, changes } = summary;
  const rows = types.map((row) => ({
    DB: row.db,
    TYPE: row.type,
    KEYS: numericCell(row.keys.toLocaleString('en')),
    SIZE: sizeCell(row.bytes),
  }));
  const parts = [
    `${isDryRun ? 'would import' : 'imported'} ${countWithNounText(keys, 'key')} (${sizeText(bytes)})`,
    libraries > 0 && `${libraries} function ${libraries === 1 ? 'library' : 'libraries'}`,
    changes !== undefined && `then ${countWithNounText(changes, 'change')}`,
    expired > 0 && `${countWithNounText(expired, 'key')} had expired`,
  ];
  const problems =
    problemCount === 0 ? '' : `incomplete: ${countWithNounText(problemCount, 'problem')}, listed above\n`;
  return `${renderTable(rows)}${parts.filter((part) => part !== false).join(', ')}\n${problems}`;
}

/** Returns the first line of a function library, which has its name. */
export function functionLibraryLabel(code: Uint8Array): string {
  return `"${Buffer.from(code.subarray(0, 300)).toString().split('\n')[0]}"`;
}

export function verificationSummaryText({ keys, problemCount }: ImportSummary): string {
  if (problemCount === 0) return `verified ${countWithNounText(keys, 'key')}: no differences\n`;
  return `verified ${countWithNounText(keys, 'key')}, and found ${countWithNounText(problemCount, 'difference')}, listed above\n`;
}
