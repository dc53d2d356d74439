/** Decides which databases of the source are imported, and into which databases of the target. */
import { InvalidArgumentError } from 'commander';
import { parseInteger } from '../flags/flag-values.ts';
import { ImportError } from './import-error.ts';

export const DATABASE_COUNT = 16;
const MAX_SOURCE_DB = 2 ** 31;

export class DatabaseMap {
  readonly #moves: ReadonlyMap<number, number>;
  readonly #only: readonly number[] | undefined;
  /** The source of each target database that is in use. */
  readonly #sources = new Map<number, number>();

  constructor(moves: ReadonlyMap<number, number>, only: readonly number[] | undefined) {
    this.#moves = moves;
    this.#only = only;
  }

  includes(source: number): boolean {
    return this.#only?.includes(source) ?? true;
  }

  /**
   * Returns `undefined` for a database that is left out. The result may be beyond the target's databases. Throws if two
   * databases would be merged, because keys of the same name would overwrite each other.
   */
  targetOf(source: number): number | undefined {
    if (!this.includes(source)) return undefined;
    const target = this.#moves.get(source) ?? source;
    if (target >= DATABASE_COUNT) return target;
    const other = this.#sources.get(target);
    if (other === undefined) this.#sources.set(target, source);
    else if (other !== source) {
      throw new ImportError(
        `the source's databases ${other} and ${source} would both go into database ${target}: ` +
          'move one elsewhere with --map, or leave it out with --only',
      );
    }
    return target;
  }
}

/** Parses `0:1,2:5`, and adds it to the moves of earlier flags. */
export function parseDatabaseMap(text: string, earlier: ReadonlyMap<number, number> | undefined): Map<number, number> {
  const moves = new Map(earlier);
  for (const move of text.split(',')) {
    const [, from, to] = /^\s*(\d+):(\d+)\s*$/.exec(move) ?? [];
    if (from === undefined || to === undefined) throw new InvalidArgumentError('expected SOURCE:TARGET, such as 0:1.');
    const [source, target] = [parseInteger(from, 0, MAX_SOURCE_DB), parseInteger(to, 0, DATABASE_COUNT - 1)];
    if (moves.has(source) || [...moves.values()].includes(target)) {
      throw new InvalidArgumentError('each database may be named once as a source, and once as a target.');
    }
    moves.set(source, target);
  }
  return moves;
}

export function parseSourceDatabases(text: string): readonly number[] {
  return text.split(',').map((one) => parseInteger(one.trim(), 0, MAX_SOURCE_DB));
}
