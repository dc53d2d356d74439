/** The options of `npm run bench -- recovery`, and their help. */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { root } from '../../root.ts';
import { parseChoices, parseNumber, parseInteger } from '../arguments.ts';
import { STRING_OPTION } from '../run-options.ts';

const PARTS = ['fill', 'crash', 'return'] as const;

export interface RecoveryOptions {
  readonly parts: readonly (typeof PARTS)[number][];
  readonly megabytes: number;
  readonly valueBytes: number;
  readonly rewrites: number;
  readonly rounds: number;
  readonly torcMain: string;
  readonly keeps: boolean;
  readonly jsonFile: string;
  readonly dataFolder: string;
}

export const recoveryHelp = `npm run bench -- recovery [options]

Does recovery follow the differences, or the data? Two rings of three nodes are filled with random values: one with 30 MB
a node, and a large one. Both are killed under load, in turns, and timed until strict reads work in every partition. Then
one node of the large ring is killed, misses writes to 1 % of the keys, and returns; the others compact before it does.
All bytes that the nodes read are counted, also by the scrub and at a start (Linux only). In the end torc verify compares
all replicas.

  --megabytes N    of data on each node of the large ring (3000); the disk needs five times as much
  --value-bytes N  of each value (1000)
  --rewrites N     how often each of the missed keys is written (4)
  --rounds N       crashes of each ring (3)
  --only LIST      crash, return; or fill, which only prepares the directories for --keep (all)
  --torc FILE      Torc's main file; built, since loading sources would pad each start (packages/cli/dist/main.js)
  --keep           the filled directories stay in --dir, and a later run of the same size begins with them
  --json FILE      where the numbers go (build/bench/recovery.json)
  --dir FOLDER     where the nodes keep their data, on a real disk (build/bench)
  --help           this
`;

/** Returns undefined for `--help`. Throws a user-facing error for invalid arguments. */
export function parseRecoveryOptions(args: readonly string[]): RecoveryOptions | undefined {
  const sizes = {
    megabytes: STRING_OPTION,
    'value-bytes': STRING_OPTION,
    rewrites: STRING_OPTION,
    rounds: STRING_OPTION,
  };
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    args: [...args],
    options: {
      ...sizes,
      only: STRING_OPTION,
      torc: STRING_OPTION,
      json: STRING_OPTION,
      dir: STRING_OPTION,
      keep: flag,
      help: flag,
    },
  });
  if (values.help) return undefined;
  return {
    parts: parseChoices('--only', values.only, PARTS),
    megabytes: parseNumber('--megabytes', values.megabytes ?? '3000', 30, 1_000_000),
    valueBytes: parseInteger('--value-bytes', values['value-bytes'] ?? '1000', 16, 10_000),
    rewrites: parseInteger('--rewrites', values.rewrites ?? '4', 1, 1000),
    rounds: parseInteger('--rounds', values.rounds ?? '3', 1, 100),
    torcMain: resolve(values.torc ?? join(root, 'packages', 'cli', 'dist', 'main.js')),
    keeps: values.keep,
    jsonFile: resolve(values.json ?? join(root, 'build', 'bench', 'recovery.json')),
    dataFolder: resolve(values.dir ?? join(root, 'build', 'bench')),
  };
}
