/** The file names of the tables (SSTables) and their summaries in a data directory. */
import { numberedName, parseNumberedNames } from '../numbered-names.ts';

const TABLE = 'table-';
const SUMMARY = 'summary-';

export function tableName(number: number): string {
  return numberedName(TABLE, number);
}

/** Returns the numbers of the tables in a directory listing, in ascending order. */
export function tableNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(TABLE, names);
}

export function summaryName(tableNumber: number): string {
  return numberedName(SUMMARY, tableNumber);
}

/** Returns the numbers of the tables whose summaries are in a directory listing, in ascending order. */
export function summaryNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(SUMMARY, names);
}
