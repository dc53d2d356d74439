/** The options that benchmarks share: the number and length of rounds, the result file, and the data folder. */
import { join, resolve } from 'node:path';
import { root } from '../root.ts';
import { parseNumber, parseInteger } from './arguments.ts';

export interface RunOptions {
  readonly rounds: number;
  /** How long one measurement lasts. */
  readonly seconds: number;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

/** The `parseArgs` descriptor of an option that takes a value. */
export const STRING_OPTION = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;

/** The `parseArgs` descriptors of the shared options. */
export const runArguments = {
  rounds: STRING_OPTION,
  seconds: STRING_OPTION,
  json: STRING_OPTION,
  dir: STRING_OPTION,
  quick: flag,
  help: flag,
} as const;

/**
 * Converts the parsed arguments to `RunOptions`. `bench` is the benchmark's name, from which the default result file is
 * named. `base` has the default values.
 */
export function runOptions(
  bench: string,
  values: Readonly<Partial<Record<'rounds' | 'seconds' | 'json' | 'dir', string>>>,
  base: { readonly rounds: number; readonly seconds: number },
): RunOptions {
  return {
    rounds: parseInteger('--rounds', values.rounds ?? String(base.rounds), 1, 1000),
    seconds: parseNumber('--seconds', values.seconds ?? String(base.seconds), 0.1, 60),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', `${bench}.json`)),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
