/** The file names of the tables (SSTables) in a data directory. */
import { numberedName, parseNumberedNames } from '../numbered-names.ts';

const TABLE = 'table-';

export function tableName(number: number): string {
  return numberedName(TABLE, number);
}

/** Returns the numbers of the tables in a directory listing, in ascending order. */
export function tableNumbers(names: readonly string[]): number[] {
  return parseNumberedNames(TABLE, names);
}
