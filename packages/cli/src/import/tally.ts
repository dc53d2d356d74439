/** Counts the keys of one pass over the source, and names each problem. The fields of the summary are public. */
import { type JsonTextOrHexBytes, toJsonBytes, quoteBytes } from '@torc/server/bytes-text';
import { stripControlCharacters } from './import-error.ts';
import type { KeyToImport, KeyType } from './key-sink.ts';

export interface KeyTypeCount {
  readonly db: number;
  readonly type: KeyType;
  keys: number;
  bytes: number;
}

export interface ImportProblem {
  /** The database in the source, and the key. Both are absent if the problem does not concern one key. */
  readonly db?: number;
  readonly key?: JsonTextOrHexBytes;
  readonly problem: string;
}

export interface ImportSummary {
  readonly keys: number;
  readonly bytes: number;
  readonly types: readonly KeyTypeCount[];
  readonly libraries: number;
  /** Keys that had already expired. */
  readonly expired: number;
  readonly problemCount: number;
  /** The first problems. All of them are printed on standard error. */
  readonly problems: readonly ImportProblem[];
}

export type SourceKeyName = Pick<KeyToImport, 'sourceDb' | 'name'>;

const MAX_LISTED_PROBLEMS = 1000;
const MAX_LISTED_KEY_BYTES = 4096;

export class ImportTally {
  keys = 0;
  libraries = 0;
  expired = 0;
  problemCount = 0;
  /** Prints a line on standard error. */
  readonly note: (line: string) => void;
  readonly #counts: Partial<Record<KeyType, KeyTypeCount>>[] = [];
  readonly #problems: ImportProblem[] = [];

  constructor(note: (line: string) => void) {
    this.note = note;
  }

  /** Counts a key that has been read to its end, unless it has already failed. */
  count(key: KeyToImport): void {
    if (key.state !== 'reading') return;
    key.state = 'counted';
    this.#add(key, 1);
  }

  /** Reports the first failure of a key, and takes the key out of the counts. */
  fail(key: KeyToImport, problem: string): void {
    if (key.state === 'failed') return;
    if (key.state === 'counted') this.#add(key, -1);
    key.state = 'failed';
    this.report(key, problem);
  }

  report(key: SourceKeyName | undefined, text: string): void {
    const problem = stripControlCharacters(text);
    const name = key?.name.subarray(0, MAX_LISTED_KEY_BYTES);
    const isKeyed = key !== undefined && name !== undefined;
    this.problemCount += 1;
    this.note(isKeyed ? `db ${key.sourceDb}, key ${quoteBytes(name)}: ${problem}` : problem);
    if (this.#problems.length === MAX_LISTED_PROBLEMS) return;
    this.#problems.push(isKeyed ? { db: key.sourceDb, key: toJsonBytes(name), problem } : { problem });
  }

  summary(): ImportSummary {
    const types = this.#counts.flatMap((byType) => Object.values(byType)).filter(({ keys }) => keys > 0);
    types.sort((a, b) => a.db - b.db || a.type.localeCompare(b.type));
    const bytes = types.reduce((sum, count) => sum + count.bytes, 0);
    const { keys, libraries, expired, problemCount } = this;
    return { keys, bytes, types, libraries, expired, problemCount, problems: this.#problems };
  }

  #add({ db, type, sizeBytes }: KeyToImport, sign: 1 | -1): void {
    const count = ((this.#counts[db] ??= {})[type] ??= { db, type, keys: 0, bytes: 0 });
    count.keys += sign;
    count.bytes += sign * sizeBytes;
    this.keys += sign;
  }
}
