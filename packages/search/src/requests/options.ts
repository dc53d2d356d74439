/** The arguments that `FT.SEARCH` and `FT.AGGREGATE` have in common. */
import { Arguments } from '../arguments.ts';
import { quoted, refuse } from '../errors.ts';
import { MAX_PROPERTIES, MAX_RESULTS, MAX_TIMEOUT_MS } from '../limits.ts';
import type { QueryOptions } from '../query/parser.ts';
import { type ScorerName, SCORERS } from '../query/score.ts';

/** The number of results of a search or a sort without `LIMIT`. */
export const DEFAULT_COUNT = 10;

export class CommonOptions implements QueryOptions {
  dialect: 1 | 2 = 1;
  isVerbatim = false;
  scorer: ScorerName = 'BM25STD';
  timeoutMs: number = MAX_TIMEOUT_MS;
  readonly parameters: Map<string, string> = new Map();

  /** Reads the next option, and refuses it if it is not a common one. */
  read(args: Arguments, command: string): void {
    if (args.accept('DIALECT')) this.dialect = args.choice('DIALECT', ['1', '2']) === '1' ? 1 : 2;
    else if (args.accept('VERBATIM')) this.isVerbatim = true;
    else if (args.accept('SCORER')) this.scorer = args.choice('SCORER', SCORERS);
    else if (args.accept('TIMEOUT')) this.timeoutMs = Math.min(args.integer('TIMEOUT') || Infinity, MAX_TIMEOUT_MS);
    else if (args.accept('PARAMS')) this.#readParameters(new Arguments(args.list('PARAMS')));
    else args.refuseNext(command);
  }

  #readParameters(pairs: Arguments): void {
    while (!pairs.isDone) {
      const name = pairs.text('PARAMS');
      if (this.parameters.has(name)) refuse(`Duplicate parameter ${quoted(name)}`);
      this.parameters.set(name, pairs.text('PARAMS'));
    }
  }
}

export function readLimit(args: Arguments): { offset: number; count: number } {
  const [offset, count] = [args.integer('LIMIT'), args.integer('LIMIT')];
  if (offset + count > MAX_RESULTS) refuse(`LIMIT exceeds maximum of ${MAX_RESULTS} for offset + count`);
  return { offset, count };
}

/** Reads a counted list of properties, with their modifiers. */
export function readProperties(args: Arguments, option: string): string[] {
  const list = args.list(option);
  if (list.length > MAX_PROPERTIES) refuse(`${option} has more than ${MAX_PROPERTIES} arguments`);
  return list;
}

/** Reads the list of `RETURN` or `LOAD`, in which `AS` and a name may follow each source. */
export function readAliases(args: Arguments, option: string): { source: string; alias: string | undefined }[] {
  const list = new Arguments(readProperties(args, option));
  const aliases = [];
  while (!list.isDone)
    aliases.push({ source: list.text(option), alias: list.accept('AS') ? list.text('AS') : undefined });
  return aliases;
}

/** Reads an optional `ASC` or `DESC`, and returns whether the order is descending. */
export function readDirection(args: Arguments): boolean {
  return !args.accept('ASC') && args.accept('DESC');
}

export function withoutAtSign(property: string): string {
  return property.startsWith('@') ? property.slice(1) : property;
}
