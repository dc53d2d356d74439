/** The options of `npm run bench -- return`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

export interface CatchUpBenchOptions {
  readonly keys: number;
  readonly missed: number;
  readonly rate: number;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const catchUpHelp = `npm run bench -- return [options]

Three nodes are filled with keys. One is killed, misses writes, and is started again. How long does it take until it has
everything, and how long do the clients of the other two wait meanwhile? In the end torc verify compares all replicas.

  --keys N      so many, with values of 100 bytes (1000000)
  --missed N    so many of them are written while the node is away (100000)
  --rate N      SETs a second of the clients whose waits are measured (1000)
  --json FILE   where the numbers go (build/bench/return.json)
  --dir FOLDER  where the nodes keep their data, on a real disk (build/bench)
  --help        this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseCatchUpOptions(args: readonly string[]): CatchUpBenchOptions | undefined {
  const { values } = parseArgs({
    args: [...args],
    options: {
      keys: STRING_OPTION,
      missed: STRING_OPTION,
      rate: STRING_OPTION,
      json: STRING_OPTION,
      dir: STRING_OPTION,
      help: { type: 'boolean', default: false },
    },
  });
  if (values.help) return undefined;
  return {
    keys: parseInteger('--keys', values.keys ?? '1000000', 1000, 10_000_000),
    missed: parseInteger('--missed', values.missed ?? '100000', 1, 10_000_000),
    rate: parseInteger('--rate', values.rate ?? '1000', 100, 1_000_000),
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'return.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
