/** The file names of the tables (SSTables), and of the summaries, name files and term files that derive from them. */
import { isRowBucket, databaseOfBucket, rowBucketOf } from '../key.ts';
import { numberedName, parseNumberedNames } from '../numbered-names.ts';

const TABLE = 'table-';
const SUMMARY = 'summary-';
const NAMES = 'names-';
const TERMS = 'terms-';
const NAME_FILE = /^(names|terms)-(\d{10})-(0|[1-9]\d{0,3})$/;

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

export interface NameFilePlace {
  readonly table: number;
  /** The database of a name file, or the bucket of the rows that a term file lists. */
  readonly db: number;
}

export function nameFileName({ table, db }: NameFilePlace): string {
  return `${numberedName(isRowBucket(db) ? TERMS : NAMES, table)}-${databaseOfBucket(db)}`;
}

export function nameFilesIn(names: readonly string[]): NameFilePlace[] {
  return names.flatMap((name) => {
    const [, kind, table, db] = NAME_FILE.exec(name) ?? [];
    return table === undefined
      ? []
      : [{ table: Number(table), db: kind === 'terms' ? rowBucketOf(Number(db)) : Number(db) }];
  });
}
